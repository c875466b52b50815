//go:build e2e

package e2e

import (
	"cmp"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"time"

	"paxos/client"
)

var hosts = []string{"m1", "m2", "m3"}

// overDocker stands in for ssh and scp, which the hosts lack.
const overDocker = `ssh() { docker exec -i -w /root "` + name + `-${1#root@}" sh -c "${*:2}"; }
scp() { docker cp -L "$1" "` + name + `-${2#root@}/root/"; }`

// packages: by the commands of installPage, the .deb makes a cluster of three hosts with systemd. No write fails while
// one of them is lost and replaced, while all are upgraded, and while one is ended again and again. A host finishes
// booting without a quorum.
func packages(w *world) {
	w.up() // for its network
	r := w.newReader()
	r.enter(overDocker)
	var endpoints []string
	var addresses []netip.Addr
	for i, host := range hosts {
		address := r.boot(host)
		addresses = append(addresses, address)
		r.changes = append(r.changes, fmt.Sprint("10.0.0.", i+1), address.String())
		endpoints = append(endpoints, fmt.Sprintf("https://%s:6001", address))
	}
	o := w.outsiderAtHosts(addresses)
	defer o.Stop()
	r.follow("Three machines in five commands")
	o.TryAll()
	w.t.Log(r.enter("set -o pipefail; ssh m1 systemd-analyze security --threshold=25 paxos | tail -n 1").stdout)
	r.enter("ssh m1 'echo PAXOS_CONSUL_LISTEN=127.0.0.1:8500 >>/etc/paxos/paxos.env'")

	r.enter("echo secret >password && paxosctl user add app --all --new-password-file password")
	api, err := client.New(endpoints, client.WithUser("app", "secret"),
		client.WithTLSFiles(client.TLSFiles{Authorities: filepath.Join(r.dir, "certs", "ca.crt")}))
	w.must(err)
	users := &world{t: w.t, api: api}
	users.forget()
	l := users.write(4)
	l.goesOn(20)
	if address := r.boot("m3"); !strings.Contains(endpoints[2], address.String()+":") {
		w.t.Fatalf("Docker gave the new m3 another address, %s", address)
	}
	w.wantText(r.try("paxosctl explain --can-stop m1"), "the quorum needs m1")
	r.follow("Replace a lost machine")
	r.follow("Upgrade the package")
	o.TryAll()
	l.goesOn(20)
	for _, host := range hosts {
		w.wantText(r.enter("ssh "+host+" '/proc/$(systemctl show -P MainPID paxos)/exe --version'"), "1.0.1")
		w.wantText(r.enter("ssh "+host+" systemctl show -p NRestarts paxos"), "NRestarts=0") // by the watchdog
	}
	r.survivesSignals("m2")
	l.goesOn(20)
	l.end()
	l.allAcknowledged()
	r.bootsWithoutAQuorum()
	const consul = "ssh m1 curl -si --cacert /etc/paxos/ca.crt https://127.0.0.1:8500/v1/kv/color?raw"
	w.wantText(r.enter(consul), " 403")
	w.wantText(r.enter(consul+" -u app:secret"), "green")

	r.enter("ssh m1 'apt-get purge -y paxos && ! pidof paxos-node && ls /var/lib/paxos/acceptor/* /etc/paxos/m1.key'")
	r.enter("paxosctl put color blue") // needs the vote of the new m3
	read := r.enter("paxosctl read --all").stdout
	if stored := strings.Count(read, "e2e-"); stored != l.acknowledged() {
		w.t.Errorf("%d values are stored, and %d were acknowledged", stored, l.acknowledged())
	}
}

// unit returns a property of a host's service, or "" if systemd does not answer.
func (r *reader) unit(host, property string) string {
	return strings.TrimSpace(r.try("ssh " + host + " systemctl show -P " + property + " paxos").stdout)
}

// awaitReady waits until a host's service is ready, in another process than before.
func (r *reader) awaitReady(host, before string) {
	r.t.Helper()
	r.within(20*time.Second, host+" is ready again", func() bool {
		return r.unit(host, "MainPID") != before && r.unit(host, "ActiveState") == "active"
	})
}

// survivesSignals ends a machine in every way that a host does, more often than systemd's default limit of starts.
func (r *reader) survivesSignals(host string) {
	pid := r.unit(host, "MainPID")
	r.enter(fmt.Sprintf("ssh %s 'for s in HUP PIPE USR1 USR2; do kill -$s %s; done'", host, pid))
	r.enter("paxosctl explain --can-stop m1")
	if now := r.unit(host, "MainPID"); now != pid {
		r.t.Errorf("a harmless signal ended process %s; now %s runs", pid, now)
	}
	for _, signal := range []string{"ABRT", "QUIT", "SEGV", "KILL", "TERM", "INT"} {
		pid = r.unit(host, "MainPID")
		r.enter(fmt.Sprintf("ssh %s kill -%s %s", host, signal, pid))
		r.awaitReady(host, pid)
	}

	const dropIn = "/run/systemd/system/paxos.service.d"
	r.enter(fmt.Sprintf(`ssh %s 'mkdir -p %s && printf "[Service]\nWatchdogSec=10\n" >%[2]s/short.conf'`, host, dropIn))
	r.enter("ssh " + host + " 'systemctl daemon-reload && systemctl restart paxos'")
	pid = r.unit(host, "MainPID")
	r.enter("ssh " + host + " kill -STOP " + pid)
	r.awaitReady(host, pid)
	r.wantText(r.enter("ssh "+host+" journalctl -u paxos -g Watchdog"), "Watchdog timeout")
	r.enter("ssh " + host + " 'rm -r " + dropIn + " && systemctl daemon-reload'")
}

// bootsWithoutAQuorum lets m1 reach multi-user.target while the others are down. The hosts boot only to basic.target,
// so the rest of a boot is a start of that target, without the consoles.
func (r *reader) bootsWithoutAQuorum() {
	r.enter("ssh m2 systemctl stop paxos && ssh m3 systemctl stop paxos")
	r.within(5*time.Second, "m1 tells systemd that it has lost its quorum", func() bool {
		return r.unit("m1", "StatusText") != "ready"
	})
	r.enter("ssh m1 'systemctl stop paxos && systemctl mask --runtime getty.target'")
	r.enter("ssh m1 timeout 60 systemctl start multi-user.target")
	r.within(5*time.Second, "m1 has started", func() bool { return r.unit("m1", "StatusText") != "" })
	pid := r.unit("m1", "MainPID")
	r.within(2*time.Minute+10*time.Second, "m1 has no job left", func() bool {
		return strings.Contains(r.enter("ssh m1 systemctl list-jobs").stdout, "No jobs")
	})
	if state, now := r.unit("m1", "ActiveState"), r.unit("m1", "MainPID"); state != "activating" || now != pid {
		r.t.Errorf("without a quorum m1 is %s as process %s, want activating as %s", state, now, pid)
	}
	r.enter("ssh m2 systemctl start paxos && ssh m3 systemctl start paxos")
	r.awaitReady("m1", "")
}

// boot starts a fresh host, in place of one with that name.
func (r *reader) boot(host string) netip.Addr {
	r.t.Helper()
	container := name + "-" + host
	remove := func() { r.run(kubectlLimit, "", "docker", "rm", "--force", "--volumes", container) }
	remove()
	r.t.Cleanup(func() {
		if r.t.Failed() {
			r.t.Log(r.run(kubectlLimit, "", "docker", "exec", container, "journalctl", "-n", "30").all())
		}
		remove()
	})
	// systemd needs the privileges of a kind node. Its default target would also set up consoles and the kernel.
	r.do(kubectlLimit, "docker", "run", "--detach", "--name", container, "--hostname", host, "--network", "kind",
		"--privileged", "--cgroupns=private", "--tmpfs", "/run", "--volume", "/var/lib", "--env", "container=docker",
		cmp.Or(os.Getenv("PAXOS_E2E_DEBIAN"), "debian:bookworm-local"), "/sbin/init", "systemd.unit=basic.target",
		"systemd.mask=systemd-sysctl.service", "systemd.mask=systemd-binfmt.service",
		"systemd.mask=systemd-modules-load.service", "systemd.mask=timers.target")
	r.within(10*time.Second, host+" has booted", func() bool {
		return r.try("ssh "+host+" systemctl is-active basic.target").exit == 0
	})
	return r.containerAddress(container)
}
