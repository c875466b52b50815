package ctl

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"paxos/client"
)

// changing makes a command that changes users or roles.
func (a *app) changing(cmd *cobra.Command, done string,
	change func(ctx context.Context, p *place, args []string) (client.UsersChanged, error)) *cobra.Command {
	a.storeFlags(cmd, keepTrying)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, p, leave, err := a.reach(cmd)
		if err != nil {
			return err
		}
		defer leave()
		changed, err := change(ctx, p, args)
		if err != nil {
			return a.stored(err)
		}
		words := make([]any, strings.Count(done, "%s"))
		for i := range words {
			words[i] = cell(args[i])
		}
		a.changes(done, words...)
		if a.output == "json" {
			return a.printJSON(changed, "  ")
		}
		a.note(done, words...)
		return nil
	}
	return cmd
}

// showing makes a command that shows users or roles.
func (a *app) showing(cmd *cobra.Command,
	show func(ctx context.Context, p *place, args []string) (any, func(row func(...any)), error)) *cobra.Command {
	a.storeFlags(cmd, keepTrying)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, p, leave, err := a.reach(cmd)
		if err != nil {
			return err
		}
		defer leave()
		shown, table, err := show(ctx, p, args)
		if err != nil {
			return err
		}
		return a.print(shown, table)
	}
	return cmd
}

func (a *app) auth() *cobra.Command {
	return group(&cobra.Command{
		Use: "auth", Short: "Says whether the store needs users, and changes that.",
		Long: "While users are enabled, every command and read needs a user who may do it. Before that, the user " +
			"root needs the\n" +
			"role root. Whoever has an operator's certificate may do everything, and so can mend a lost password.",
		Example: "  paxosctl user add root\n  paxosctl user grant-role root root\n  paxosctl auth enable\n  " +
			"paxosctl auth status",
	}, a.changing(&cobra.Command{Use: "enable", Short: "Makes the store need users.", Args: exactly(),
		Long:    "Makes the store need users: from then on nobody reads or writes without the right.",
		Example: "  paxosctl auth enable"},
		"users are enabled", func(ctx context.Context, p *place, _ []string) (client.UsersChanged, error) {
			changed, err := p.EnableAuth(ctx)
			if err == nil && !p.secure && p.kube == nil {
				a.tell("the nodes speak without TLS: whoever reaches their ports reads passwords, and can pass for " +
					"a node")
			}
			return changed, err
		}), a.changing(&cobra.Command{Use: "disable", Short: "Lets everybody do everything.", Args: exactly(),
		Long: "Lets everybody do everything. Users and roles stay as they are.", Example: "  paxosctl auth disable"},
		"users are disabled: everybody may do everything",
		func(ctx context.Context, p *place, _ []string) (client.UsersChanged, error) {
			return p.DisableAuth(ctx)
		}), a.showing(&cobra.Command{Use: "status", Short: "Says whether the store needs users, and who you are.",
		Args: exactly(),
		Long: "Says whether the store needs users, and who you are to it.", Example: "  paxosctl auth status"},
		func(ctx context.Context, p *place, _ []string) (any, func(func(...any)), error) {
			s, err := p.Auth(ctx)
			return s, func(row func(...any)) {
				row("ENABLED", "YOU ARE", "ROLES")
				row(s.Enabled, dash(s.User), dash(strings.Join(s.Roles, ",")))
			}, err
		}))
}

func (a *app) user() *cobra.Command {
	return group(&cobra.Command{
		Use: "user", Short: "Adds, changes, shows and deletes users.",
		Long: "Adds, changes, shows and deletes users. What a user may do, their roles say (paxosctl role).\n" +
			"A user without a password logs in with a certificate of that name (paxosctl certs user).",
		Example: "  paxosctl user add alice\n  paxosctl user grant-role alice reports\n  paxosctl user get alice",
	}, a.userAdd(), a.userPassword(),
		a.changing(&cobra.Command{Use: "delete NAME", Short: "Deletes a user.", Args: exactly("NAME"),
			Long: "Deletes a user. What they logged in for ends at once.", Example: "  paxosctl user delete alice"},
			"user %s is deleted", func(ctx context.Context, p *place, args []string) (client.UsersChanged, error) {
				return p.DeleteUser(ctx, args[0])
			}), a.changing(&cobra.Command{Use: "grant-role NAME ROLE", Short: "Gives a user a role.",
			Args:    exactly("NAME", "ROLE"),
			Long:    "Gives a user a role. The role root lets them do everything.",
			Example: "  paxosctl user grant-role alice reports"},
			"user %s has the role %s", func(ctx context.Context, p *place, args []string) (client.UsersChanged, error) {
				return p.GrantRole(ctx, args[0], args[1])
			}), a.changing(&cobra.Command{Use: "revoke-role NAME ROLE", Short: "Takes a role away from a user.",
			Args:    exactly("NAME", "ROLE"),
			Long:    "Takes a role away from a user. Later commands find the right gone, and open watches end.",
			Example: "  paxosctl user revoke-role alice reports"},
			"user %s does not have the role %s any more",
			func(ctx context.Context, p *place, args []string) (client.UsersChanged, error) {
				return p.RevokeRole(ctx, args[0], args[1])
			}), a.showing(&cobra.Command{Use: "get NAME", Short: "Shows a user's roles, and what these may do.",
			Args:    exactly("NAME"),
			Long:    "Shows a user's roles, and what these may do. Everybody may ask about themselves.",
			Example: "  paxosctl user get alice"}, a.userShown),
		a.showing(&cobra.Command{Use: "list", Short: "Lists all users.", Args: exactly(), Long: "Lists all users.",
			Example: "  paxosctl user list"},
			func(ctx context.Context, p *place, _ []string) (any, func(func(...any)), error) {
				list, err := p.Users(ctx)
				return list, func(row func(...any)) { names(row, "USER", list.Users) }, err
			}))
}

func names(row func(...any), head string, list []string) {
	row(head)
	for _, name := range list {
		row(cell(name))
	}
}

func (a *app) userAdd() *cobra.Command {
	cmd := &cobra.Command{Use: "add NAME", Short: "Adds a user.", Args: exactly("NAME"),
		Long: "Adds a user, who may do nothing yet, and asks for a password. Exit code 4: there is one of that name.",
		Example: "  paxosctl user add alice\n  paxosctl user add alice --new-password-file secret\n  paxosctl user " +
			"add alice --no-password"}
	password := a.newPasswordFlags(cmd)
	return a.changing(cmd, "user %s is there",
		func(ctx context.Context, p *place, args []string) (client.UsersChanged, error) {
			return p.AddUser(ctx, args[0], *password)
		})
}

func (a *app) userPassword() *cobra.Command {
	cmd := &cobra.Command{Use: "passwd NAME", Short: "Gives a user another password.", Args: exactly("NAME"),
		Long: "Gives a user another password. What they logged in for with the old one ends at once.\n" +
			"It needs the role root, also for your own password.",
		Example: "  paxosctl user passwd alice"}
	password := a.newPasswordFlags(cmd)
	return a.changing(cmd, "the old password of user %s no longer works",
		func(ctx context.Context, p *place, args []string) (client.UsersChanged, error) {
			return p.SetPassword(ctx, args[0], *password)
		})
}

// userWithRights is what paxosctl user get prints.
type userWithRights struct {
	Name  string        `json:"name"`
	Roles []client.Role `json:"roles"`
}

func (a *app) userShown(ctx context.Context, p *place, args []string) (any, func(func(...any)), error) {
	u, err := p.User(ctx, args[0])
	if err != nil {
		return nil, nil, err
	}
	shown := userWithRights{Name: u.Name, Roles: []client.Role{}}
	for _, name := range u.Roles {
		role := client.Role{Name: name, Permissions: []client.Permission{{Prefix: true, Access: "readwrite"}}}
		if name != "root" {
			if role, err = p.Role(ctx, name); err != nil {
				return nil, nil, err
			}
		}
		shown.Roles = append(shown.Roles, role)
	}
	return shown, func(row func(...any)) { rights(row, shown.Roles) }, nil
}

func rights(row func(...any), roles []client.Role) {
	row("ROLE", "ACCESS", "KEYS")
	for _, r := range roles {
		if len(r.Permissions) == 0 {
			row(cell(r.Name), "-", "-")
		}
		for _, p := range r.Permissions {
			row(cell(r.Name), p.Access, keysOf(p))
		}
	}
}

func keysOf(p client.Permission) string {
	switch {
	case p.Prefix && p.Key == "":
		return "all"
	case p.Prefix:
		return cell(p.Key) + " and what begins with it"
	case p.End == "\x00":
		return cell(p.Key) + " and all after it"
	case p.End != "":
		return cell(p.Key) + " up to " + cell(p.End)
	}
	return cell(p.Key)
}

func (a *app) role() *cobra.Command {
	return group(&cobra.Command{
		Use: "role", Short: "Adds, changes, shows and deletes roles.",
		Long: `Adds, changes, shows and deletes roles. A role has permissions: read, write or readwrite on a key, a
range or a prefix. Locks are keys below locks/NAME/, elections below elections/NAME/, and the log of
values is below values/.`,
		Example: "  paxosctl role add reports\n  paxosctl role grant reports read reports/ --prefix\n  paxosctl " +
			"role get reports",
	}, a.changing(&cobra.Command{Use: "add ROLE", Short: "Adds a role.", Args: exactly("ROLE"),
		Long:    "Adds a role that may do nothing yet. Exit code 4: there is one of that name.",
		Example: "  paxosctl role add reports"},
		"role %s is there", func(ctx context.Context, p *place, args []string) (client.UsersChanged, error) {
			return p.AddRole(ctx, args[0])
		}),
		a.changing(&cobra.Command{Use: "delete ROLE", Short: "Deletes a role, also from its users.",
			Args: exactly("ROLE"),
			Long: "Deletes a role, also from its users.", Example: "  paxosctl role delete reports"},
			"role %s is deleted", func(ctx context.Context, p *place, args []string) (client.UsersChanged, error) {
				return p.DeleteRole(ctx, args[0])
			}),
		a.roleGrant(), a.roleRevoke(),
		a.showing(&cobra.Command{Use: "get ROLE", Short: "Shows what a role may do.", Args: exactly("ROLE"),
			Long:    "Shows what a role may do. Everybody may ask about roles of their own.",
			Example: "  paxosctl role get reports"},
			func(ctx context.Context, p *place, args []string) (any, func(func(...any)), error) {
				r, err := p.Role(ctx, args[0])
				return r, func(row func(...any)) { rights(row, []client.Role{r}) }, err
			}),
		a.showing(&cobra.Command{Use: "list", Short: "Lists all roles.", Args: exactly(), Long: "Lists all roles.",
			Example: "  paxosctl role list"},
			func(ctx context.Context, p *place, _ []string) (any, func(func(...any)), error) {
				list, err := p.Roles(ctx)
				return list, func(row func(...any)) { names(row, "ROLE", list.Roles) }, err
			}))
}

// permission is what these flags and arguments mean.
func (s *spanFlags) permission(key, access string) client.Permission {
	keys := s.span(key)
	return client.Permission{Key: keys.Key, End: keys.End, Prefix: keys.Prefix, Access: access}
}

func (a *app) roleGrant() *cobra.Command {
	var span spanFlags
	cmd := &cobra.Command{Use: "grant ROLE read|write|readwrite KEY", Short: "Lets a role read or write keys.",
		Long: "Lets a role read, write, or both, in place of what it might do with exactly these keys.",
		Example: "  paxosctl role grant reports read reports/ --prefix\n  paxosctl role grant reports readwrite " +
			"locks/printer/ --prefix"}
	span.flags(cmd)
	all := cmd.Flags().Bool("all", false, "with KEY '' and --prefix, --end or --from-key: yes, all keys there")
	cmd.Args = exactly("ROLE", "ACCESS", "KEY")
	return a.changing(cmd, "role %s may %s %s",
		func(ctx context.Context, p *place, args []string) (client.UsersChanged, error) {
			if !slices.Contains([]string{"read", "write", "readwrite"}, args[1]) {
				return client.UsersChanged{}, usage("%q is none of read, write and readwrite", args[1])
			}
			right := span.permission(args[2], args[1])
			if span.many() && right.Key == "" {
				if !*all {
					return client.UsersChanged{}, usage("an empty KEY is where all keys begin: is a variable not " +
						"set? Say --all too, to grant all of them")
				}
				args[2] = "all keys" // for the sentence that says what was done
				if span.end != "" {
					args[2] += " before " + span.end
				}
			}
			if !right.Prefix && right.End == "" && strings.TrimRight(right.Key, "/*") != right.Key {
				a.tell("%s is one key; for all keys that begin with a text, say --prefix", cell(right.Key))
			}
			return p.GrantPermission(ctx, args[0], right)
		})
}

func (a *app) roleRevoke() *cobra.Command {
	var span spanFlags
	cmd := &cobra.Command{Use: "revoke ROLE KEY", Short: "Takes back what a role may do with keys.",
		Long:    "Takes back what a role may do with exactly these keys, as paxosctl role get shows them.",
		Example: "  paxosctl role revoke reports reports/ --prefix"}
	span.flags(cmd)
	cmd.Args = exactly("ROLE", "KEY")
	return a.changing(cmd, "role %s has no permission for %s any more",
		func(ctx context.Context, p *place, args []string) (client.UsersChanged, error) {
			return p.RevokePermission(ctx, args[0], span.permission(args[1], ""))
		})
}
