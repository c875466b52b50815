package keys

import (
	"cmp"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/base/sleep"
	"paxos/internal/ctl/cli"
	"paxos/internal/store/catalog"
)

// Service returns the commands of service discovery.
func Service(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "service", Short: "Registers services, and shows their health.",
		Long:    "DNS and Consul's API show them too.",
		Example: "  paxosctl service list",
	}
	return cli.Group(cmd, serviceRun(env), serviceList(env), serviceWatch(env))
}

// minCheckInterval bounds how often a flapping check can write.
const minCheckInterval = 100 * time.Millisecond

// registrar keeps one instance of a service registered.
type registrar struct {
	*cli.Env
	client.Registration
	ttl   cli.TTL
	check catalog.Check // used only if Health is set
}

func serviceRun(env *cli.Env) *cobra.Command {
	r := &registrar{Env: env, ttl: cli.TTL(10 * time.Second)}
	cmd := &cobra.Command{
		Use: "run NAME --port PORT [-- COMMAND...]", Short: "Keeps a service registered while a command runs.",
		Long: `paxosctl exits with COMMAND's exit code, or without COMMAND runs until interrupted. COMMAND
outlives an outage of the store. Signals are passed on; SIGTERM, SIGINT and SIGQUIT deregister first.`,
		Example: "  paxosctl service run web --port 8080 --tag blue -- ./server",
		Args:    cobra.ArbitraryArgs,
	}
	cmd.Flags().IntVar(&r.Port, "port", 0, "the service's port")
	cmd.Flags().StringVar(&r.Address, "address", "", "its IP address or host name (default: this host)")
	cmd.Flags().StringVar(&r.ID, "id", "", "unique on this host (default: NAME-PORT)")
	tags := cmd.Flags().StringArray("tag", nil, "tags, comma-separated; a=b,c is one tag")
	url := cmd.Flags().String("check", "", "probe this http, https or tcp `URL` from here")
	interval := cmd.Flags().Duration("check-interval", 2*time.Second, "between probes")
	cmd.Flags().Var(&r.ttl, "ttl", "how long the registration outlives a killed paxosctl")
	env.StoreFlags(cmd, "how long to try the first registration (default 10s)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ownArgs, program, err := splitProgramArgs(cmd, args, "NAME")
		if err != nil {
			return err
		}
		if r.Port < 1 || r.Port > 65535 {
			return exit.Usagef("--port is needed, from 1 to 65535")
		}
		if cmd.Flags().Changed("check") || cmd.Flags().Changed("check-interval") {
			if err := r.setCheck(*url, *interval); err != nil {
				return err
			}
		}
		r.Tags = splitTags(*tags)
		r.Name, r.ID = ownArgs[0], cmp.Or(r.ID, fmt.Sprintf("%s-%d", ownArgs[0], r.Port))
		return env.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
			i, err := r.renew(ctx, p)
			if err != nil {
				r.deregister(ctx, p)
				return err
			}
			env.Note("%s is registered at %s", human.Cell(i.Name), endpointOf(i))
			return r.run(cmd.Context(), p, program)
		})
	}
	return cmd
}

// pairList matches a list such as env=prod,zone=b. It does not match if the first key has dots: that is a tag for the
// proxy Traefik, whose value may contain commas.
var pairList = regexp.MustCompile(`^[\w/-]+=[^,=]*(,[\w./-]+=[^,=]*)+$`)

// splitTags returns the tags in the values of --tag. A value is a list in CSV, unless it is one KEY=VALUE:
// Traefik's and Fabio's tags contain commas and quotes.
func splitTags(values []string) (tags []string) {
	for _, value := range values {
		list, err := csv.NewReader(strings.NewReader(value)).Read()
		isPair := err == nil && strings.Contains(list[0], "=") && value[0] != '"' && !pairList.MatchString(value)
		if isPair || err != nil && value != "" {
			list = []string{value}
		}
		tags = append(tags, list...)
	}
	return tags
}

func (r *registrar) setCheck(url string, interval time.Duration) error {
	check, ok := catalog.ParseProbe(url)
	if !ok {
		return exit.Usagef("--check: %.100q is not a URL such as http://localhost:8080/health or tcp://:8080", url)
	}
	if check.Interval = interval; interval < minCheckInterval {
		return exit.Usagef("--check-interval: %v is less than %v", interval, minCheckInterval)
	}
	r.check, r.Health = check, &client.HealthCheck{Status: string(catalog.Critical), Output: "not probed yet"}
	return nil
}

// renew renews the lease, or grants a new one, and registers the instance. It registers each time, because another
// process with the same ID may have replaced the registration and removed it on exit.
func (r *registrar) renew(ctx context.Context, p *cli.Cluster) (i client.Instance, err error) {
	if r.Lease != 0 {
		_, err = p.KeepAlive(ctx, r.Lease)
	}
	if r.Lease == 0 || errors.Is(err, client.ErrNotFound) {
		var granted client.Leased
		granted, err = p.Grant(ctx, time.Duration(r.ttl))
		r.Lease = granted.ID
	}
	if err != nil {
		return i, err
	}
	return p.Register(ctx, r.Registration)
}

// run runs the program and keeps the instance registered meanwhile. After an interrupt it deregisters first, so that
// the service's callers go elsewhere before the program stops.
func (r *registrar) run(ctx context.Context, p *cli.Cluster, program []string) error {
	registeredCtx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	changes := make(chan client.HealthCheck)
	if r.Health != nil {
		wg.Go(func() { r.probe(registeredCtx, changes) })
	}
	wg.Go(func() {
		r.keepRegistered(registeredCtx, p, changes)
		r.deregister(ctx, p)
	})
	deregister := func() { cancel(); wg.Wait() }
	defer deregister()
	if len(program) == 0 {
		<-ctx.Done()
		return nil
	}
	return runServer(ctx, r.Env, program, deregister)
}

// probe runs the check until ctx ends, and sends each result that differs from the last. It needs its own goroutine,
// because a probe may take longer than the lease lasts.
func (r *registrar) probe(ctx context.Context, changes chan<- client.HealthCheck) {
	var last client.HealthCheck
	for pause := time.Duration(0); sleep.For(ctx, pause); pause = r.check.Interval {
		result := r.check.ProbeLocally(ctx, r.Network)
		health := client.HealthCheck{Status: string(result.Status()), Output: result.Output}
		if health == last || ctx.Err() != nil {
			continue
		}
		select {
		case changes <- health:
			last = health
		case <-ctx.Done():
		}
	}
}

// keepRegistered renews the registration three times in each TTL and at each change of health, until ctx ends.
func (r *registrar) keepRegistered(ctx context.Context, p *cli.Cluster, changes <-chan client.HealthCheck) {
	failing := false
	for pause := time.Duration(r.ttl) / 3; ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		case health := <-changes:
			r.Health = &health
			r.Note("%s is %s: %s", human.Cell(r.Name), health.Status, health.Output)
		}
		_, err := r.renew(ctx, p)
		switch {
		case ctx.Err() != nil:
		case err != nil && !failing:
			r.Note("the registration is not renewed, and paxosctl keeps trying: %s", cli.Sentence(err))
		case err == nil && failing:
			r.Note("the registration is renewed again")
		}
		if failing, pause = err != nil, time.Duration(r.ttl)/3; failing {
			pause = min(pause/10, time.Second)
		}
	}
}

func (r *registrar) deregister(ctx context.Context, p *cli.Cluster) {
	if r.Lease == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), killGrace)
	defer cancel()
	if _, err := p.Revoke(ctx, r.Lease); err != nil && !errors.Is(err, client.ErrNotFound) {
		r.Note("the registration may last until its lease ends: %s", cli.Sentence(err))
	}
}

func endpointOf(i client.Instance) string { return net.JoinHostPort(i.Address, strconv.Itoa(i.Port)) }

// unhealthyReason returns why the instance is in maintenance, or else describes the first check that causes its status.
// It returns "" for a healthy instance.
func unhealthyReason(i client.Instance) string {
	if i.Maintenance != "" {
		return "maintenance: " + i.Maintenance
	}
	for _, c := range i.Checks {
		if c.Status == i.Status && c.Status != "passing" {
			return fmt.Sprintf("%s: %.100s", c.ID, cmp.Or(c.Output, "no recent result"))
		}
	}
	return ""
}

func optionalName(args []string) string { return strings.Join(args, "") }

func serviceList(env *cli.Env) *cobra.Command {
	var fresh cli.ConsistencyFlags
	cmd := &cobra.Command{
		Use: "list [NAME]", Short: "Shows the instances of one or all services.",
		Example: "  paxosctl service list web",
		Args:    cobra.MaximumNArgs(1),
	}
	fresh.AddFlags(env, cmd)
	env.StoreFlags(cmd, cli.RetryUsage)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		option, err := fresh.Option()
		if err != nil {
			return err
		}
		return env.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
			list, err := p.Services(ctx, optionalName(args), 0, option)
			if err != nil {
				return err
			}
			if list.Warning != "" {
				env.Note("the health shown may be old: %s", list.Warning)
			}
			return env.Print(list, func(row func(...any)) {
				row("SERVICE", "ID", "NODE", "ADDRESS", "TAGS", "STATUS", "WHY")
				for _, i := range list.Instances {
					row(human.Cell(i.Name), human.Cell(i.ID), human.Cell(i.Node), human.Cell(endpointOf(i)),
						human.OptionalCell(strings.Join(i.Tags, ",")), human.Cell(i.Status),
						human.OptionalCell(unhealthyReason(i)))
				}
			})
		})
	}
	return cmd
}
