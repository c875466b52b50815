package auth

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
)

// changeCommand completes cmd as a command that changes users or roles. message reports success, and each %s in it is
// replaced by the next argument of the command.
func changeCommand(env *cli.Env, cmd *cobra.Command, message string,
	change func(ctx context.Context, p *cli.Cluster, args []string) (client.UsersChanged, error)) *cobra.Command {
	env.StoreFlags(cmd, cli.RetryUsage)
	cmd.RunE = env.RunWithCluster(func(ctx context.Context, p *cli.Cluster, args []string) error {
		changed, err := change(ctx, p, args)
		if err != nil {
			return env.WriteError(err)
		}
		words := make([]any, strings.Count(message, "%s"))
		for i := range words {
			words[i] = human.Cell(args[i])
		}
		env.RecordChange(message, words...)
		return env.PrintWith(changed, func() error {
			env.Note(message, words...)
			return nil
		})
	})
	return cmd
}

// showCommand completes cmd as a read-only command. show returns the result for JSON, and a function that prints it as
// a table.
func showCommand(env *cli.Env, cmd *cobra.Command,
	show func(ctx context.Context, p *cli.Cluster, args []string) (any, func(row func(...any)), error)) *cobra.Command {
	env.StoreFlags(cmd, cli.RetryUsage)
	cmd.RunE = env.RunWithCluster(func(ctx context.Context, p *cli.Cluster, args []string) error {
		shown, table, err := show(ctx, p, args)
		if err != nil {
			return err
		}
		return env.Print(shown, table)
	})
	return cmd
}

// Command returns the command auth. In its messages, "users are enabled" means that authentication is on.
func Command(env *cli.Env) *cobra.Command {
	return cli.Group(&cobra.Command{
		Use: "auth", Short: "Enables and disables authentication.",
		Long: `A new cluster with TLS and a gossip key enables it itself. Elsewhere, first give the user root the role
root, as below. An operator's certificate allows everything, including resetting a lost password.`,
		Example: "  paxosctl user add root\n  paxosctl user grant-role root root\n  paxosctl auth enable\n  " +
			"paxosctl auth status",
	}, authEnable(env), changeCommand(env,
		&cobra.Command{Use: "disable", Short: "Lets everybody do everything.", Args: cli.ExactArgs(),
			Long: "Users and roles are kept.", Example: "  paxosctl auth disable"},
		"users are disabled: everybody may do everything",
		func(ctx context.Context, p *cli.Cluster, _ []string) (client.UsersChanged, error) {
			return p.DisableAuth(ctx)
		}), showCommand(env,
		&cobra.Command{Use: "status", Short: "Shows whether authentication is on, and who you are.",
			Args:    cli.ExactArgs(),
			Example: "  paxosctl auth status"},
		func(ctx context.Context, p *cli.Cluster, _ []string) (any, func(func(...any)), error) {
			s, err := p.Auth(ctx)
			return s, func(row func(...any)) {
				row("ENABLED", "YOU ARE", "ROLES")
				row(s.Enabled, human.Dash(s.User), human.Dash(strings.Join(s.Roles, ",")))
			}, err
		}))
}

func authEnable(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{Use: "enable", Short: "Requires every request to come from a user with permission.",
		Args: cli.ExactArgs(), Example: "  paxosctl auth enable"}
	withRoot := cmd.Flags().Bool("add-root", false,
		"unless users are enabled, first make root a user with the role root and no password; needs TLS")
	return changeCommand(env, cmd, "users are enabled",
		func(ctx context.Context, p *cli.Cluster, _ []string) (changed client.UsersChanged, err error) {
			plain := !p.Secure && !p.IsProxied()
			// Without a password, root can log in only with a certificate, which needs TLS.
			if *withRoot && plain {
				return changed, exit.Errorf(exit.Usage, "without TLS, run paxosctl user add root, which sets one",
					"--add-root needs TLS, because root gets no password")
			}
			if *withRoot {
				if err := addRoot(ctx, env, p); err != nil {
					return changed, err
				}
			}
			if changed, err = p.EnableAuth(ctx); err == nil && plain {
				env.Warn("the nodes run without TLS: anyone who reaches their ports can read passwords and " +
					"impersonate a node")
			}
			if err == nil {
				warnOfDiscovery(ctx, env, p)
			}
			return changed, err
		})
}

// addRoot makes root a user with the role root and no password. It does nothing if authentication is already on.
func addRoot(ctx context.Context, env *cli.Env, p *cli.Cluster) error {
	const root = "root"
	status, err := p.Auth(ctx)
	if err != nil || status.Enabled {
		return err
	}
	if _, err = p.AddUser(ctx, root, ""); errors.Is(err, client.ErrConflict) {
		// root exists already. While users were disabled, anybody could have set its password, or added other users.
		env.Warn("removing root's password, which anybody could have set; check paxosctl user list for strangers")
		_, err = p.SetPassword(ctx, root, "")
	}
	if err == nil {
		_, err = p.GrantRole(ctx, root, root)
	}
	return err
}

// User returns the command user.
func User(env *cli.Env) *cobra.Command {
	return cli.Group(&cobra.Command{
		Use: "user", Short: "Adds, changes, shows and deletes users.",
		Long: `Roles grant a user's rights. A user without a password logs in with a certificate (paxosctl certs
user).`,
		Example: "  paxosctl user add alice\n  paxosctl user grant-role alice reports\n  paxosctl user get alice",
	}, userAdd(env), userPassword(env),
		changeCommand(env, &cobra.Command{Use: "delete NAME", Short: "Deletes a user.", Args: cli.ExactArgs("NAME"),
			Long:    "Their logins and certificates end at once, also for a later user of that name.",
			Example: "  paxosctl user delete alice"},
			"user %s is deleted",
			func(ctx context.Context, p *cli.Cluster, args []string) (client.UsersChanged, error) {
				return p.DeleteUser(ctx, args[0])
			}), changeCommand(env, &cobra.Command{Use: "grant-role NAME ROLE", Short: "Gives a user a role.",
			Args:    cli.ExactArgs("NAME", "ROLE"),
			Long:    "The role root allows everything.",
			Example: "  paxosctl user grant-role alice reports"},
			"user %s has the role %s",
			func(ctx context.Context, p *cli.Cluster, args []string) (client.UsersChanged, error) {
				return p.GrantRole(ctx, args[0], args[1])
			}), changeCommand(env, &cobra.Command{Use: "revoke-role NAME ROLE", Short: "Takes a role away from a user.",
			Args:    cli.ExactArgs("NAME", "ROLE"),
			Long:    "This ends any open watch that needs the role.",
			Example: "  paxosctl user revoke-role alice reports"},
			"user %s does not have the role %s any more",
			func(ctx context.Context, p *cli.Cluster, args []string) (client.UsersChanged, error) {
				return p.RevokeRole(ctx, args[0], args[1])
			}), showCommand(env, &cobra.Command{Use: "get NAME", Short: "Shows a user's roles and their permissions.",
			Args:    cli.ExactArgs("NAME"),
			Long:    "Every user may ask about themselves.",
			Example: "  paxosctl user get alice"}, showUser),
		showCommand(env, &cobra.Command{Use: "list", Short: "Lists all users.", Args: cli.ExactArgs(),
			Example: "  paxosctl user list"},
			func(ctx context.Context, p *cli.Cluster, _ []string) (any, func(func(...any)), error) {
				list, err := p.Users(ctx)
				return list, func(row func(...any)) { nameRows(row, "USER", list.Users) }, err
			}))
}

func nameRows(row func(...any), head string, list []string) {
	row(head)
	for _, name := range list {
		row(human.Cell(name))
	}
}

func userPassword(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{Use: "passwd NAME", Short: "Changes a user's password, and ends their logins.",
		Args: cli.ExactArgs("NAME"),
		Long: `It needs the role root. To change your own password without that role, give the current one with --user.
With --keep-old, programs can move to the new password without an outage. To end the old password
early, set the new one again without that flag. Exit code 4: the user still has two passwords.`,
		Example: "  paxosctl user passwd alice\n  paxosctl user passwd alice --user alice\n" +
			"  paxosctl user passwd app --keep-old 24h"}
	password := newPasswordFlags(env, cmd)
	keepOld := cmd.Flags().Duration("keep-old", 0, "accept the old password and its tokens this long, at most 720h")
	return changeCommand(env, cmd, "the password of user %s is changed",
		func(ctx context.Context, p *cli.Cluster, args []string) (client.UsersChanged, error) {
			if cmd.Flags().Changed("keep-old") {
				return p.SetPassword(ctx, args[0], *password, client.KeepOldPassword(*keepOld))
			}
			return p.SetPassword(ctx, args[0], *password)
		})
}

type userWithRights struct {
	Name  string        `json:"name"`
	Roles []client.Role `json:"roles"`
}

func showUser(ctx context.Context, p *cli.Cluster, args []string) (any, func(func(...any)), error) {
	shown, err := readUser(ctx, p, args[0])
	return shown, func(row func(...any)) { permissionRows(row, shown.Roles) }, err
}

func readUser(ctx context.Context, p *cli.Cluster, name string) (userWithRights, error) {
	u, err := p.User(ctx, name)
	if err != nil {
		return userWithRights{}, err
	}
	shown := userWithRights{Name: u.Name, Roles: []client.Role{}}
	for _, name := range u.Roles {
		role := client.Role{Name: name, Permissions: []client.Permission{{Prefix: true, Access: "readwrite"}}}
		if name != "root" {
			if role, err = p.Role(ctx, name); err != nil {
				return userWithRights{}, err
			}
		}
		shown.Roles = append(shown.Roles, role)
	}
	return shown, nil
}

func permissionRows(row func(...any), roles []client.Role) {
	row("ROLE", "ACCESS", "KEYS")
	for _, r := range roles {
		if len(r.Permissions) == 0 {
			row(human.Cell(r.Name), "-", "-")
		}
		for _, p := range r.Permissions {
			row(human.Cell(r.Name), p.Access, describeKeys(p))
		}
	}
}

func describeKeys(p client.Permission) string {
	switch {
	case p.Prefix && p.Key == "":
		return "all"
	case p.Prefix:
		return human.Cell(p.Key) + " and what begins with it"
	case p.End == "\x00":
		return human.Cell(p.Key) + " and all after it"
	case p.End != "":
		return human.Cell(p.Key) + " up to " + human.Cell(p.End)
	}
	return human.Cell(p.Key)
}

// Role returns the command role.
func Role(env *cli.Env) *cobra.Command {
	return cli.Group(&cobra.Command{
		Use: "role", Short: "Adds, changes, shows and deletes roles.",
		Long: `A role may read or write keys, ranges or prefixes. Locks are keys below locks/NAME/, elections below
elections/NAME/, and sent values below values/.`,
		Example: "  paxosctl role add reports\n  paxosctl role grant reports read reports/ --prefix\n  paxosctl " +
			"role get reports",
	}, changeCommand(env, &cobra.Command{Use: "add ROLE", Short: "Adds a role.", Args: cli.ExactArgs("ROLE"),
		Long:    "It has no permissions yet. Exit code 4: the role exists.",
		Example: "  paxosctl role add reports"},
		"role %s is added", func(ctx context.Context, p *cli.Cluster, args []string) (client.UsersChanged, error) {
			return p.AddRole(ctx, args[0])
		}),
		changeCommand(env, &cobra.Command{Use: "delete ROLE", Short: "Deletes a role, also from its users.",
			Args:    cli.ExactArgs("ROLE"),
			Example: "  paxosctl role delete reports"},
			"role %s is deleted",
			func(ctx context.Context, p *cli.Cluster, args []string) (client.UsersChanged, error) {
				return p.DeleteRole(ctx, args[0])
			}),
		roleGrant(env), roleRevoke(env),
		showCommand(env,
			&cobra.Command{Use: "get ROLE", Short: "Shows what a role may do.", Args: cli.ExactArgs("ROLE"),
				Long:    "Every user may ask about their own roles.",
				Example: "  paxosctl role get reports"},
			func(ctx context.Context, p *cli.Cluster, args []string) (any, func(func(...any)), error) {
				r, err := p.Role(ctx, args[0])
				return r, func(row func(...any)) { permissionRows(row, []client.Role{r}) }, err
			}),
		showCommand(env, &cobra.Command{Use: "list", Short: "Lists all roles.", Args: cli.ExactArgs(),
			Example: "  paxosctl role list"},
			func(ctx context.Context, p *cli.Cluster, _ []string) (any, func(func(...any)), error) {
				list, err := p.Roles(ctx)
				return list, func(row func(...any)) { nameRows(row, "ROLE", list.Roles) }, err
			}))
}

func newPermission(s *cli.SpanFlags, key, access string) client.Permission {
	keys := s.Span(key)
	return client.Permission{Key: keys.Key, End: keys.End, Prefix: keys.Prefix, Access: access}
}

func roleGrant(env *cli.Env) *cobra.Command {
	var span cli.SpanFlags
	cmd := &cobra.Command{Use: "grant ROLE read|write|readwrite KEY", Short: "Lets a role read or write keys.",
		Long: `It replaces the role's permission for exactly these keys.`,
		Example: "  paxosctl role grant reports read reports/ --prefix\n  paxosctl role grant reports readwrite " +
			"locks/printer/ --prefix"}
	span.AddFlags(cmd)
	all := cmd.Flags().Bool("all", false, "confirm a range that starts at the empty KEY")
	cmd.Args = cli.ExactArgs("ROLE", "ACCESS", "KEY")
	return changeCommand(env, cmd, "role %s may %s %s",
		func(ctx context.Context, p *cli.Cluster, args []string) (client.UsersChanged, error) {
			if !slices.Contains([]string{"read", "write", "readwrite"}, args[1]) {
				return client.UsersChanged{}, exit.Usagef("%q is not one of read, write and readwrite", args[1])
			}
			right := newPermission(&span, args[2], args[1])
			if span.IsRange() && right.Key == "" {
				if !*all {
					return client.UsersChanged{}, exit.Usagef("an empty KEY matches all keys: is a variable not " +
						"set? Add --all to grant all of them")
				}
				args[2] = "all keys" // for the success message
				if span.End != "" {
					args[2] += " before " + span.End
				}
			}
			if !right.Prefix && right.End == "" && strings.TrimRight(right.Key, "/*") != right.Key {
				env.Warn("%s is one key; for all keys with this prefix, use --prefix", human.Cell(right.Key))
			}
			return p.GrantPermission(ctx, args[0], right)
		})
}

func roleRevoke(env *cli.Env) *cobra.Command {
	var span cli.SpanFlags
	cmd := &cobra.Command{Use: "revoke ROLE KEY", Short: "Revokes a role's permission for exactly these keys.",
		Example: "  paxosctl role revoke reports reports/ --prefix"}
	span.AddFlags(cmd)
	cmd.Args = cli.ExactArgs("ROLE", "KEY")
	return changeCommand(env, cmd, "role %s has no permission for %s any more",
		func(ctx context.Context, p *cli.Cluster, args []string) (client.UsersChanged, error) {
			return p.RevokePermission(ctx, args[0], newPermission(&span, args[1], ""))
		})
}
