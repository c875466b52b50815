package auth

import (
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
)

const replaceHint = "nothing was changed; --replace sets the password and the rights, also after an interrupted command"

// userAddCmd is "user add".
type userAddCmd struct {
	env      *cli.Env
	password *string
	prefixes []string
	quota    string
	limit    client.Quota // quota, parsed
	all      bool
	replace  bool
	history  bool
}

func userAdd(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{Use: "add NAME", Short: "Adds a user, and asks for a password.", Args: cli.ExactArgs("NAME"),
		Long: `With --prefix or --all it also gives the user a role of the same name, which may read and write those
keys. Otherwise the user has no rights. Exit code 4: the user exists, that role has other rights, the
prefix has another quota, or it has no keys but deleted values in the history.`,
		Example: "  paxosctl user add app --prefix app/\n  paxosctl user add alice --new-password-file secret\n" +
			"  paxosctl user add alice --no-password\n  paxosctl user add team-b --prefix /team-b/ --quota 2GiB"}
	a := &userAddCmd{env: env}
	cmd.Flags().StringArrayVar(&a.prefixes, "prefix", nil, "let the user read and write these keys; may be repeated")
	cmd.Flags().BoolVar(&a.all, "all", false, "let the user read and write all keys")
	cmd.Flags().BoolVar(&a.replace, "replace", false,
		"if the user exists, replace the password, and the rights of that role")
	cmd.Flags().BoolVar(&a.history, "with-history", false,
		"accept a --prefix without keys, although the user can then read its deleted values")
	cmd.Flags().StringVar(&a.quota, "quota", "", "also set the quota of the one --prefix, such as 2GiB")
	cli.Exclusive(cmd, "prefix", "all")
	cmd.Args = cobra.MatchAll(cmd.Args, func(cmd *cobra.Command, _ []string) (err error) {
		switch {
		case !cmd.Flags().Changed("quota"):
		case len(a.prefixes) != 1:
			err = exit.Usagef("--quota needs exactly one --prefix; paxosctl quota set adds the quotas of others")
		default:
			a.limit, err = parseQuota(a.prefixes[0], a.quota, "")
		}
		return err
	})
	a.password = newPasswordFlags(env, cmd)
	return changeCommand(env, cmd, "user %s is added", a.run)
}

// run adds the user before the role, so that only one of two concurrent commands changes the role.
func (a *userAddCmd) run(ctx context.Context, p *cli.Cluster, args []string) (changed client.UsersChanged, err error) {
	name := args[0]
	rights, err := a.rights(name)
	if err == nil && len(rights) > 0 && !a.replace {
		err = checkExistingRole(ctx, p, name, rights)
	}
	if err == nil && a.quota != "" {
		err = a.checkExistingQuota(ctx, p)
	}
	if err == nil && !a.all && !a.history {
		err = checkHistory(ctx, p, name, a.prefixes)
	}
	if err != nil {
		return changed, err
	}
	defer func() {
		if err != nil && len(rights) > 0 && (ctx.Err() != nil || errors.Is(err, client.ErrUnknown)) {
			err = exit.Errorf(exit.Unknown, "repeat the command with --replace",
				"user %s may exist without its rights: %s", human.Cell(name), cli.Sentence(err))
		}
	}()
	changed, err = p.AddUser(ctx, name, *a.password)
	if errors.Is(err, client.ErrConflict) {
		if !a.replace {
			return changed, exit.Errorf(exit.Conflict, replaceHint, "there is a user %s already", human.Cell(name))
		}
		changed, err = a.setPassword(ctx, p, name)
	}
	if err != nil || len(rights) == 0 {
		return changed, err
	}
	if a.quota != "" { // before the rights, so that the user can never write without it
		if _, err := setQuota(ctx, a.env, p, a.prefixes[0], a.limit); err != nil {
			return changed, exit.Errorf(exit.Failure, "once the quota can be set, repeat the command with --replace",
				"user %s has the password, but no new rights or quota: %s", human.Cell(name), cli.Sentence(err))
		}
	}
	if err := setRole(ctx, p, name, rights); err != nil {
		return changed, err
	}
	return p.GrantRole(ctx, name, name)
}

func (a *userAddCmd) rights(name string) (rights []client.Permission, _ error) {
	if name == "" {
		return nil, exit.Usagef("the name is empty: is a variable not set?")
	}
	if slices.Contains(a.prefixes, "") {
		return nil, exit.Usagef("an empty --prefix matches all keys: is a variable not set? Use --all for all keys")
	}
	if a.all {
		a.prefixes = []string{""}
	}
	if name == "root" && len(a.prefixes) > 0 {
		return nil, exit.Usagef("the role root allows everything, so it takes no --prefix or --all")
	}
	for _, prefix := range a.prefixes {
		rights = append(rights, client.Permission{Key: prefix, Prefix: true, Access: "readwrite"})
	}
	return rights, nil
}

// checkExistingQuota fails if the new quota would overlap another one, or resize one without --replace. It keeps the
// limit on keys of a quota that is replaced.
func (a *userAddCmd) checkExistingQuota(ctx context.Context, p *cli.Cluster) error {
	const hint = "nothing was changed; choose another prefix, or leave out --quota to share its keys and quota"
	old, err := overlappingQuota(ctx, p, a.prefixes[0])
	switch {
	case old.Prefix == "":
		return err
	case old.Prefix != a.prefixes[0]:
		return exit.Errorf(exit.Conflict, hint, "%s overlaps the quota of %s",
			human.Cell(a.prefixes[0]), human.Cell(old.Prefix))
	case old.Bytes != a.limit.Bytes && !a.replace:
		return exit.Errorf(exit.Conflict, hint, "%s has a quota of %s already", human.Cell(old.Prefix), size(old.Bytes))
	}
	a.limit.Keys = old.Keys
	return nil
}

// setRole creates a role if it is missing, and replaces its rights.
func setRole(ctx context.Context, p *cli.Cluster, name string, rights []client.Permission) error {
	if _, err := p.AddRole(ctx, name); err != nil && !errors.Is(err, client.ErrConflict) {
		return err
	}
	for _, right := range rights {
		if _, err := p.GrantPermission(ctx, name, right); err != nil {
			return err
		}
	}
	role, err := p.Role(ctx, name)
	for _, granted := range role.Permissions {
		if err == nil && !slices.Contains(rights, granted) {
			_, err = p.RevokePermission(ctx, name, granted)
		}
	}
	return err
}

// checkExistingRole fails if a role of this name exists, and has permissions beyond rights.
func checkExistingRole(ctx context.Context, p *cli.Cluster, name string, rights []client.Permission) error {
	role, err := p.Role(ctx, name)
	if errors.Is(err, client.ErrNotFound) {
		return nil
	}
	isOther := func(granted client.Permission) bool { return !slices.Contains(rights, granted) }
	if slices.ContainsFunc(role.Permissions, isOther) {
		return exit.Errorf(exit.Conflict,
			"nothing was changed; choose another name, or add --replace, which changes that role for all who have it",
			"there is a role %s with other rights", human.Cell(name))
	}
	return err
}

// setPassword sets the password, unless the user already has it: a change would end the user's logins.
func (a *userAddCmd) setPassword(ctx context.Context, p *cli.Cluster, name string) (client.UsersChanged, error) {
	if *a.password != "" && p.AcceptsLogin(ctx, name, *a.password) {
		return client.UsersChanged{}, nil
	}
	return p.SetPassword(ctx, name, *a.password)
}
