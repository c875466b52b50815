package main

import (
	"context"
	"os"
	"time"

	"paxos/client"
)

// password is root's, or "" if the store has no users.
var password = os.Getenv("ROOT_PASSWORD")

// loginRounds is the number of rounds between two logins.
const loginRounds = 20

func credentials() []client.Option {
	if password == "" {
		return nil
	}
	return []client.Option{client.WithUser("root", password)}
}

// login is a workload that logs in repeatedly. It reads with each new token, and with the very first one, which must
// stay valid although the process that issued it has since been replaced. u.told records the outcome of a request, and
// reports whether it succeeded. always is a context without a deadline.
func (u *users) login() {
	if password == "" {
		return
	}
	first := ""
	u.rounds(func(i int) bool {
		if i%loginRounds != 0 {
			return true
		}
		began := time.Now()
		login, err := u.Login(always, time.Hour)
		if !u.told("login", began, err) {
			return false
		}
		if first == "" {
			first = login.Token
		}
		u.readWith(first)
		u.readWith(login.Token)
		return true
	})
}

func (u *users) readWith(token string) {
	u.read("a read with a token", func(ctx context.Context) error {
		c, err := client.New(u.services, client.WithToken(token))
		if err != nil {
			return err
		}
		defer c.Close()
		_, err = c.Count(ctx, client.Prefix(u.name+"/count"))
		return err
	})
}
