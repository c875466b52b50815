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

// sshOverDocker stands in for ssh and scp, which the hosts lack.
const sshOverDocker = `ssh() { docker exec -i -w /root "` + clusterName + `-${1#root@}" sh -c "${*:2}"; }
scp() { docker cp -L "$1" "` + clusterName + `-${2#root@}/root/"; }`

// drillDebianPackage follows installPage: the .deb makes a cluster of three hosts with systemd. No write may fail while
// one host is lost and replaced, while all are upgraded, and while one is killed repeatedly. A host must finish booting
// without a quorum.
func drillDebianPackage(w *testEnv) {
	w.ensureCluster() // for kind's Docker network
	r := w.newDocRunner()
	r.mustShell(sshOverDocker)
	var endpoints []string
	var addresses []netip.Addr
	for i, host := range hosts {
		address := r.boot(host)
		addresses = append(addresses, address)
		r.replacements = append(r.replacements, fmt.Sprint("10.0.0.", i+1), address.String())
		endpoints = append(endpoints, fmt.Sprintf("https://%s:6001", address))
	}
	o := w.startOutsiderAtHosts(addresses)
	defer o.Stop()
	r.runSection("Three machines in five commands")
	o.TryAll()
	w.t.Log(r.mustShell("set -o pipefail; ssh m1 systemd-analyze security --threshold=25 paxos | tail -n 1").stdout)
	r.mustShell("ssh m1 'echo PAXOS_CONSUL_LISTEN=127.0.0.1:8500 >>/etc/paxos/paxos.env'")

	r.mustShell("echo secret >password && paxosctl user add app --all --new-password-file password")
	api, err := client.New(endpoints, client.WithUser("app", "secret"),
		client.WithTLSFiles(client.TLSFiles{Authorities: filepath.Join(r.dir, "certs", "ca.crt")}))
	w.must(err)
	appEnv := &testEnv{t: w.t, client: api}
	appEnv.resetHistory()
	l := appEnv.startWriters(4)
	l.awaitMoreWrites(20)
	if address := r.boot("m3"); !strings.Contains(endpoints[2], address.String()+":") {
		w.t.Fatalf("Docker gave the new m3 another address, %s", address)
	}
	w.wantText(r.shell("paxosctl explain --can-stop m1"), "the quorum needs m1")
	r.runSection("Replace a lost machine")
	r.runSection("Upgrade the package")
	o.TryAll()
	l.awaitMoreWrites(20)
	for _, host := range hosts {
		w.wantText(r.mustShell("ssh "+host+" '/proc/$(systemctl show -P MainPID paxos)/exe --version'"), "1.0.1")
		w.wantText(r.mustShell("ssh "+host+" systemctl show -p NRestarts paxos"),
			"NRestarts=0") // the watchdog never fired
	}
	r.checkSurvivesSignals("m2")
	l.awaitMoreWrites(20)
	l.stop()
	l.wantAllAcknowledged()
	r.checkBootWithoutQuorum()
	const consul = "ssh m1 curl -si --cacert /etc/paxos/ca.crt https://127.0.0.1:8500/v1/kv/color?raw"
	w.wantText(r.mustShell(consul), " 403")
	w.wantText(r.mustShell(consul+" -u app:secret"), "green")

	r.mustShell(
		"ssh m1 'apt-get purge -y paxos && ! pidof paxos-node && ls /var/lib/paxos/acceptor/* /etc/paxos/m1.key'")
	r.mustShell("paxosctl put color blue") // needs the vote of the new m3
	read := r.mustShell("paxosctl read --all").stdout
	if stored := strings.Count(read, "e2e-"); stored != l.acknowledged() {
		w.t.Errorf("%d values are stored, and %d were acknowledged", stored, l.acknowledged())
	}
}

// unitProperty returns a property of a host's service, or "" if systemd does not answer.
func (r *docRunner) unitProperty(host, property string) string {
	return strings.TrimSpace(r.shell("ssh " + host + " systemctl show -P " + property + " paxos").stdout)
}

// awaitReady waits until a host's service is ready, in another process than before.
func (r *docRunner) awaitReady(host, before string) {
	r.t.Helper()
	r.within(20*time.Second, host+" is ready again", func() bool {
		return r.unitProperty(host, "MainPID") != before && r.unitProperty(host, "ActiveState") == "active"
	})
}

// checkSurvivesSignals ends a machine with every signal that a host may send, more often than systemd's default start
// limit.
func (r *docRunner) checkSurvivesSignals(host string) {
	pid := r.unitProperty(host, "MainPID")
	r.mustShell(fmt.Sprintf("ssh %s 'for s in HUP PIPE USR1 USR2; do kill -$s %s; done'", host, pid))
	r.mustShell("paxosctl explain --can-stop m1")
	if now := r.unitProperty(host, "MainPID"); now != pid {
		r.t.Errorf("a harmless signal ended process %s; now %s runs", pid, now)
	}
	for _, signal := range []string{"ABRT", "QUIT", "SEGV", "KILL", "TERM", "INT"} {
		pid = r.unitProperty(host, "MainPID")
		r.mustShell(fmt.Sprintf("ssh %s kill -%s %s", host, signal, pid))
		r.awaitReady(host, pid)
	}

	const dropIn = "/run/systemd/system/paxos.service.d"
	r.mustShell(fmt.Sprintf(`ssh %s 'mkdir -p %s && printf "[Service]\nWatchdogSec=10\n" >%[2]s/short.conf'`, host,
		dropIn))
	r.mustShell("ssh " + host + " 'systemctl daemon-reload && systemctl restart paxos'")
	pid = r.unitProperty(host, "MainPID")
	r.mustShell("ssh " + host + " kill -STOP " + pid)
	r.awaitReady(host, pid)
	r.wantText(r.mustShell("ssh "+host+" journalctl -u paxos -g Watchdog"), "Watchdog timeout")
	r.mustShell("ssh " + host + " 'rm -r " + dropIn + " && systemctl daemon-reload'")
}

// checkBootWithoutQuorum checks that m1 reaches multi-user.target while the others are down. The hosts boot only to
// basic.target, so the test simulates the rest of a boot by starting that target, without the consoles.
func (r *docRunner) checkBootWithoutQuorum() {
	r.mustShell("ssh m2 systemctl stop paxos && ssh m3 systemctl stop paxos")
	r.within(5*time.Second, "m1 tells systemd that it has lost its quorum", func() bool {
		return r.unitProperty("m1", "StatusText") != "ready"
	})
	r.mustShell("ssh m1 'systemctl stop paxos && systemctl mask --runtime getty.target'")
	r.mustShell("ssh m1 timeout 60 systemctl start multi-user.target")
	r.within(5*time.Second, "m1 has started", func() bool { return r.unitProperty("m1", "StatusText") != "" })
	pid := r.unitProperty("m1", "MainPID")
	r.within(2*time.Minute+10*time.Second, "m1 has no job left", func() bool {
		return strings.Contains(r.mustShell("ssh m1 systemctl list-jobs").stdout, "No jobs")
	})
	if state, now := r.unitProperty("m1", "ActiveState"), r.unitProperty("m1", "MainPID"); state != "activating" ||
		now != pid {
		r.t.Errorf("without a quorum m1 is %s as process %s, want activating as %s", state, now, pid)
	}
	r.mustShell("ssh m2 systemctl start paxos && ssh m3 systemctl start paxos")
	r.awaitReady("m1", "")
}

// boot starts a new container with systemd as a host, and replaces any host of that name.
func (r *docRunner) boot(host string) netip.Addr {
	r.t.Helper()
	container := clusterName + "-" + host
	remove := func() { r.run(kubectlLimit, "", "docker", "rm", "--force", "--volumes", container) }
	remove()
	r.t.Cleanup(func() {
		if r.t.Failed() {
			r.t.Log(r.run(kubectlLimit, "", "docker", "exec", container, "journalctl", "-n", "30").output())
		}
		remove()
	})
	// systemd needs the privileges of a kind node. Its default target would also set up consoles and the kernel.
	r.mustRun(kubectlLimit, "docker", "run", "--detach", "--name", container, "--hostname", host, "--network", "kind",
		"--privileged", "--cgroupns=private", "--tmpfs", "/run", "--volume", "/var/lib", "--env", "container=docker",
		cmp.Or(os.Getenv("PAXOS_E2E_DEBIAN"), "debian:bookworm-local"), "/sbin/init", "systemd.unit=basic.target",
		"systemd.mask=systemd-sysctl.service", "systemd.mask=systemd-binfmt.service",
		"systemd.mask=systemd-modules-load.service", "systemd.mask=timers.target")
	r.within(10*time.Second, host+" has booted", func() bool {
		return r.shell("ssh "+host+" systemctl is-active basic.target").exit == 0
	})
	return r.containerAddress(container)
}
