package cli

import (
	"cmp"
	"context"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/cluster/local"
	"paxos/internal/node/config"
	"paxos/internal/store/storeconfig"
	"paxos/paxos"
)

// target records which cluster the user has selected. A user who names a cluster gets that cluster or an error, never
// the default. Flags override variables. If several flags, or several variables, name a cluster, they must all agree.
type target struct {
	endpoints endpoints
	data      bool  // the directory Env.Data names the cluster
	err       error // from the variables; only for commands that need a cluster
}

// NamesCluster reports whether a flag or a variable names a cluster, even an invalid one.
func (env *Env) NamesCluster() bool {
	return env.Kube.Enabled || env.target.data || len(env.target.endpoints.list) > 0 || env.target.err != nil
}

// resolveTarget sets env.target, env.Data and env.Kube from the flags and the variables.
func (env *Env) resolveTarget(flags *pflag.FlagSet) error {
	if flags.Lookup("data") == nil {
		return nil
	}
	for _, name := range []string{"endpoints", "data", "context", "namespace", "proposers", "acceptors"} {
		if flags.Changed(name) && config.InputOf(name, flags.Lookup(name).Value.String(), true).Value() == "" {
			return emptyValueError("--" + name)
		}
	}
	if err := env.resolveData(flags); err != nil {
		return err
	}
	if flags.Lookup("kube") == nil { // a subcommand of paxosctl local
		if env.DataGiven || config.Variable("PAXOS_DATA") != "" {
			return nil
		}
		return checkIgnoredVariables("_DATA")
	}
	if err := env.resolveKube(flags); err != nil {
		return err
	}
	env.target = target{endpoints: endpoints{list: env.endpoints, source: "--endpoints"}, data: env.DataGiven}
	if !env.NamesCluster() {
		env.target.err = env.targetFromVariables(flags)
	}
	if !env.Kube.Enabled && flags.Changed("namespace") {
		return cmp.Or(env.target.err, exit.Usagef("--namespace requires --kube"))
	}
	if env.Kube.Enabled && env.Kube.context == "" {
		env.target.err = checkIgnoredVariables("CONTEXT")
	}
	if env.Kube.Enabled && !flags.Changed("namespace") {
		for _, v := range storeconfig.UnknownVariables() {
			if strings.Contains(strings.ToUpper(v.Name), "NAMESPACE") {
				env.target.err = cmp.Or(env.target.err, ignoredVariableError(v.Name))
			}
		}
	}
	return nil
}

// targetFromVariables sets the target of a command whose flags name no cluster.
func (env *Env) targetFromVariables(flags *pflag.FlagSet) error {
	t := &env.target
	t.endpoints = endpoints{list: FromEnvironment("PAXOS_ENDPOINTS"), source: "$PAXOS_ENDPOINTS"}
	t.data = config.Variable("PAXOS_DATA") != ""
	kubeAllowed := !flags.Changed("kube")
	// If $PAXOS_ENDPOINTS is set too, $PAXOS_CONTEXT only selects the context for --kube.
	wantsKube := kubeAllowed && env.Kube.context != "" && len(t.endpoints.list) == 0
	switch named := env.NamesCluster(); {
	case wantsKube && named:
		return exit.Errorf(exit.Usage, "unset one, or choose with --kube, --endpoints or --data",
			"$PAXOS_CONTEXT cannot be combined with $PAXOS_DATA; no request was sent")
	case !named && (wantsKube || kubeAllowed && env.Kube.Plugin) && env.tls != client.TLSFiles{}:
		return exit.Usagef("--tls-ca, --tls-cert and --tls-key are not for Kubernetes: add --endpoints, or omit them")
	case wantsKube:
		env.Kube.Enabled = true
	case t.data && len(t.endpoints.list) > 0:
		// Count $PAXOS_DATA only if it holds a local cluster. In a node's container the variable is that node's own
		// setting, and its disk may be the one that needs repair.
		_, t.data, _ = local.LoadOptions(env.Data)
	case named:
	case len(env.proposers)+len(env.acceptors) > 0: // any node can list the others
		t.endpoints = endpoints{list: slices.Concat(env.proposers, env.acceptors), source: "--proposers, --acceptors"}
	case kubeAllowed:
		return checkIgnoredVariables("ENDPOINTS|DATA|CONTEXT")
	default:
		return checkIgnoredVariables("ENDPOINTS|DATA")
	}
	return nil
}

// checkIgnoredVariables is called before a default is used. It returns an error for an environment variable that may
// have been meant to replace the default: any unknown one, and a known one that is empty or insufficient. pattern is a
// regular expression for the names of the known ones.
func checkIgnoredVariables(pattern string) error {
	matches := regexp.MustCompile(pattern).MatchString
	for _, name := range []string{"PAXOS_ENDPOINTS", "PAXOS_DATA", "PAXOS_CONTEXT"} {
		if _, set := os.LookupEnv(name); set && matches(name) {
			return emptyValueError("$" + name)
		}
	}
	if unknown := storeconfig.UnknownVariables(); len(unknown) > 0 {
		return ignoredVariableError(unknown[0].Name)
	}
	for _, role := range paxos.Roles() {
		name := "PAXOS_" + strings.ToUpper(string(role)) + "_ENDPOINTS"
		if matches(name) && config.Variable(name) != "" {
			return ignoredVariableError(name)
		}
	}
	return nil
}

func ignoredVariableError(name string) error {
	return exit.Errorf(exit.Usage, "correct or unset it, or name the cluster with flags: see paxosctl --help",
		"%+q may name another cluster than the default, but does not select it; nothing was changed", name)
}

func emptyValueError(source string) error {
	return exit.Errorf(exit.Usage, "give it a value, or remove it to use the default",
		"%s is empty, so it is unclear which cluster is meant; nothing was changed", source)
}

// locate returns the selected cluster, without a client yet. It is not for Kubernetes. The cluster's endpoints are
// those that the user gave, or else those of the local cluster in the directory Env.Data. saved is that local cluster
// if the directory holds its saved options, or nil.
func (env *Env) locate() (p *Cluster, saved *local.Cluster, err error) {
	t := env.target
	p = &Cluster{Endpoints: t.endpoints.list, Platform: addressPlatform(t.endpoints.list), dial: env.dial}
	if len(p.Endpoints) > 0 && !t.data {
		return p, nil, nil
	}
	c, err := env.SavedCluster()
	if err != nil {
		return nil, nil, err
	}
	saved = c
	// If addresses are given besides the directory, any cluster may listen there. So send the directory's cluster id,
	// for the nodes to check.
	if t.data && (saved == nil || len(p.Endpoints)+len(env.proposers)+len(env.acceptors) > 0) {
		disks := local.Disks(env.Data)
		if saved == nil && len(disks) == 0 {
			return nil, nil, env.noCluster()
		}
		if p.id, err = local.ClusterOn(disks); err != nil {
			return nil, nil, err
		}
		p.blank = p.id.IsZero()
	}
	switch {
	case len(p.Endpoints) > 0:
		return p, nil, nil
	case saved != nil:
		p.dial = c.Dial
	default:
		if c, err = local.New(local.Options{Dir: env.Data}); err != nil {
			return nil, nil, err
		}
	}
	for _, n := range c.NodesWithRole(paxos.ClientRole) {
		p.Endpoints = append(p.Endpoints, n.Address)
	}
	if saved != nil || !t.data {
		p.Platform = &localPlatform{&env.LocalDir, c}
	} else {
		p.Platform = addressPlatform(p.Endpoints)
	}
	return p, saved, err
}

// checkBlank fails if the selected directory is blank, but the nodes belong to a cluster. A blank directory has no id
// that the nodes could check.
func (env *Env) checkBlank(ctx context.Context, p *Cluster) error {
	if !p.blank {
		return nil
	}
	found, err := env.GossipMembers(ctx, p)
	if err != nil || found.Lineage.IsZero() {
		return err
	}
	return exit.Errorf(exit.Conflict, "nothing was changed; to use that cluster, name it with --endpoints alone",
		"%s belongs to cluster %s, but the disks in %s are blank", found.Node, found.Lineage.Cluster,
		human.Quote(env.Data))
}
