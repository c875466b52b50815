package foreign

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/sync/errgroup"

	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

const (
	benchServices       = 1000
	instancesPerService = 10
	benchReaders        = 1000
	benchRounds         = 5
)

// serverGroup is one side of the comparison: three machines, or three Consul servers.
type serverGroup []catalogServer

// BenchmarkDiscovery compares three machines with three Consul servers, measured alternately with the same client. It
// prints the medians of the rounds, and of their ratios. Run it with -benchtime 1x.
func BenchmarkDiscovery(b *testing.B) {
	cluster := startCluster(b, local.Options{PortOffset: ports.Offset(b), Machines: 3})
	var ours serverGroup
	for _, n := range cluster.NodesWithRole(paxos.ClientRole) {
		ours = append(ours, catalogServer{consulAgent(n.Consul), n.DNS, cluster.State(n.ID).PID})
	}
	theirs := serverGroup(startConsul(b, 3))
	ours.fill(b, 0, benchServices)
	theirs.fill(b, 0, benchServices)

	rows := []string{"ms from a registration to its reader", "ms of CPU per registration",
		"ms to all readers of one service",
		"ms of CPU to wake them all", "DNS answers a second"}
	figures := make([][3][]float64, len(rows)) // for each row: our results, Consul's, and their ratios
	for range benchRounds {
		ourResult, theirResult := ours.measure(b), theirs.measure(b)
		for i := range rows {
			for side, figure := range []float64{ourResult[i], theirResult[i], ourResult[i] / theirResult[i]} {
				figures[i][side] = append(figures[i][side], figure)
			}
		}
	}
	for i, row := range rows {
		fmt.Printf("%-40s ours %8.2f  Consul %8.2f  ratio %.2f (%.2f to %.2f)\n", row, median(figures[i][0]),
			median(figures[i][1]), median(figures[i][2]), slices.Min(figures[i][2]), slices.Max(figures[i][2]))
	}
	small := ours.readCost(b)
	ours.fill(b, benchServices, 10*benchServices)
	large := ours.readCost(b)
	fmt.Printf("ms of CPU for a read of one service: %.3f, and %.3f among ten times the instances; ratio %.2f\n",
		small, large, large/small)
}

func median(list []float64) float64 { return slices.Sorted(slices.Values(list))[len(list)/2] }

// register registers an instance with a passing TTL check.
func (g serverGroup) register(ctx context.Context, service, instance int) error {
	_, err := g[instance%len(g)].do(ctx, "PUT agent/service/register", fmt.Sprintf(`{"Name":"s%d","ID":"s%[1]d-%d",
		"Address":"10.0.0.%d","Port":80,"Tags":["a"],"Check":{"TTL":"24h","Status":"passing"}}`,
		service, instance, instance%250+1))
	return err
}

// fill registers all instances of the services whose numbers are in [from, to).
func (g serverGroup) fill(b *testing.B, from, to int) {
	var group errgroup.Group
	group.SetLimit(48)
	for i := from * instancesPerService; i < to*instancesPerService; i++ {
		group.Go(func() error { return g.register(b.Context(), i/instancesPerService, i%instancesPerService) })
	}
	testutil.Must(b, group.Wait())
}

// cpuMillis returns the CPU time that the servers have used.
func (g serverGroup) cpuMillis(b *testing.B) (sum float64) {
	const millisPerTick = 10
	for _, s := range g {
		_, stat, _ := strings.Cut(string(readFile(b, fmt.Sprintf("/proc/%d/stat", s.pid))), ") ")
		for _, field := range strings.Fields(stat)[11:13] {
			ticks, err := strconv.ParseFloat(field, 64)
			testutil.Must(b, err)
			sum += ticks * millisPerTick
		}
	}
	return sum
}

// measure runs one round, and returns a figure for each row of BenchmarkDiscovery.
func (g serverGroup) measure(b *testing.B) []float64 {
	return slices.Concat(g.changeCost(b, benchServices, 200), g.changeCost(b, 1, 10), []float64{g.dnsRate(b)})
}

// changeCost spreads the blocking readers over some services, and registers new instances of these services one by one.
// It returns the median time until all readers of a service see the new instance, and the servers' CPU time per change.
func (g serverGroup) changeCost(b *testing.B, services, changes int) []float64 {
	ctx, stop := context.WithCancel(b.Context())
	var readers, pending sync.WaitGroup
	var awaited atomic.Pointer[string]
	awaited.Store(new(`"ID"`))
	pending.Add(benchReaders)
	for reader := range benchReaders {
		readers.Go(func() { g[reader%len(g)].follow(ctx, b, reader%services, &awaited, pending.Done) })
	}
	pending.Wait()
	<-time.After(time.Second) // until all readers block
	var times []float64
	before := g.cpuMillis(b)
	for i := range changes {
		awaited.Store(new(fmt.Sprintf(`"s%d-%d"`, i%services, instancesPerService+i)))
		pending.Add(benchReaders / services)
		start := time.Now()
		testutil.Must(b, g.register(ctx, i%services, instancesPerService+i))
		pending.Wait()
		times = append(times, time.Since(start).Seconds()*1000)
		<-time.After(time.Since(start)) // until they block again
	}
	cpu := g.cpuMillis(b) - before
	stop()
	readers.Wait()
	for i := range changes {
		instance := instancesPerService + i
		g[instance%len(g)].mustDo(b, fmt.Sprintf("PUT agent/service/deregister/s%d-%d", i%services, instance), "")
	}
	return []float64{median(times), cpu / float64(changes)}
}

// follow makes blocking reads of a service. It calls found once for each awaited text that appears in a response.
func (s catalogServer) follow(ctx context.Context, b *testing.B, service int, awaited *atomic.Pointer[string],
	found func()) {
	var last *string
	for index := "0"; ; {
		line := fmt.Sprintf("GET health/service/s%d?passing&index=%s", service, index)
		response, text, err := s.request(ctx, line, "")
		if ctx.Err() != nil {
			return
		} else if err != nil || response.StatusCode != 200 {
			b.Errorf("a blocking read fails: %v %s", err, text)
			return
		}
		index = response.Header.Get("X-Consul-Index")
		if awaited.Load() != last && strings.Contains(text, *awaited.Load()) {
			last = awaited.Load()
			found()
		}
	}
}

// dnsRate returns how many DNS queries the servers answer per second.
func (g serverGroup) dnsRate(b *testing.B) float64 {
	const callers, seconds = 12, 3
	var answers atomic.Int64
	var group errgroup.Group
	end := time.Now().Add(seconds * time.Second)
	for caller := range callers {
		conn, err := dns.Dial("udp", g[caller%len(g)].dns)
		testutil.Must(b, err)
		defer conn.Close()
		group.Go(func() error {
			for c := new(dns.Client); time.Now().Before(end); answers.Add(1) {
				name := fmt.Sprintf("s%d.service.consul.", rand.IntN(benchServices))
				query := new(dns.Msg).SetQuestion(name, dns.TypeA).SetEdns0(1232, false)
				reply, _, err := c.ExchangeWithConn(query, conn)
				if err != nil || len(reply.Answer) < instancesPerService {
					return fmt.Errorf("%s: %v, %v", name, reply, err)
				}
			}
			return nil
		})
	}
	testutil.Must(b, group.Wait())
	return float64(answers.Load()) / seconds
}

// readCost returns the median of the servers' CPU time for a read of one service.
func (g serverGroup) readCost(b *testing.B) float64 {
	const reads = 3000
	var costs []float64
	for range benchRounds {
		before := g.cpuMillis(b)
		for i := range reads {
			g[i%len(g)].mustDo(b, fmt.Sprint("GET health/service/s", i%benchServices), "")
		}
		costs = append(costs, (g.cpuMillis(b)-before)/reads)
	}
	return median(costs)
}
