package dns

import (
	"encoding/hex"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"

	"github.com/miekg/dns"

	"paxos/internal/store/catalog"
)

const (
	domain     = "consul"
	datacenter = "dc1"
	// minRecordBytes is the size of an A record with a compressed name.
	minRecordBytes = 16
)

// soa returns the zone's SOA record. Its minimum TTL is 0, so negative answers are not cached, like all other answers.
func soa() dns.RR {
	return &dns.SOA{Hdr: header(domain+".", dns.TypeSOA), Ns: "ns." + domain + ".", Mbox: "hostmaster." + domain + ".",
		Serial: 1, Refresh: 3600, Retry: 600, Expire: 86400}
}

func header(name string, kind uint16) dns.RR_Header {
	return dns.RR_Header{Name: name, Rrtype: kind, Class: dns.ClassINET}
}

// reply is the answer to one question.
type reply struct {
	*dns.Msg
	maxBytes int // the size limit of the message
	question dns.Question
	// resolved has the questions that were resolved for this reply, so that each host name is followed only once.
	resolved map[dns.Question]bool
}

// labelsOf returns the labels of a name in lower case, without the escapes of its text form.
func labelsOf(name string) (labels []string) {
	var wire [256]byte
	if _, err := dns.PackDomainName(name, wire[:], 0, nil, false); err != nil {
		return nil
	}
	for at := 0; wire[at] != 0; at += 1 + int(wire[at]) {
		labels = append(labels, strings.ToLower(string(wire[at+1:at+1+int(wire[at])])))
	}
	return labels
}

// cutLast removes the last label if it is the given one.
func cutLast(labels []string, last string) (rest []string, found bool) {
	if n := len(labels) - 1; n >= 0 && labels[n] == last {
		return labels[:n], true
	}
	return labels, false
}

// ownScope has the names of this store's datacenter, namespace and partition, by the label that follows each.
var ownScope = map[string]string{"dc": datacenter, "ns": "default", "ap": "default"}

// withoutScope removes the labels that name this store's scope, such as dc1 or default.ns.dc1.dc.
func withoutScope(labels []string) []string {
	for n := len(labels); n >= 2 && ownScope[labels[n-1]] == labels[n-2]; n = len(labels) {
		labels = labels[:n-2]
	}
	if len(labels) == 1 && ownScope[labels[0]] != "" {
		return nil // a bare dc, ns or ap exists, because there are names below it
	}
	labels, _ = cutLast(labels, datacenter)
	return labels
}

func (r *reply) answer(registry *catalog.Registry, q dns.Question) {
	labels, inDomain := cutLast(labelsOf(q.Name), domain)
	if r.question = q; !inDomain || q.Qclass != dns.ClassINET && q.Qclass != dns.ClassANY {
		r.Rcode = dns.RcodeRefused
		return
	}
	if len(labels) == 0 && q.Qtype == dns.TypeSOA {
		r.Answer = append(r.Answer, soa())
	}
	labels = withoutScope(labels)
	var exists bool
	r.resolved = map[dns.Question]bool{{Name: dns.CanonicalName(q.Name), Qtype: q.Qtype}: true}
	if !registry.WithTable(func(t *catalog.Table) { exists = r.resolve(t, labels) }) {
		r.Answer, r.Rcode = nil, dns.RcodeServerFailure
		return
	}
	if r.Authoritative = true; !exists {
		r.Rcode = dns.RcodeNameError
	}
	if len(r.Answer) == 0 {
		r.Ns = append(r.Ns, soa())
	}
}

// resolve adds the records of a name without its domain and datacenter, and reports whether the name exists. The forms
// are [TAG.]NAME.service, _NAME._TAG[.service] (where _tcp means any tag), NODE.node, and HEX.addr, which encodes an IP
// address.
func (r *reply) resolve(t *catalog.Table, labels []string) bool {
	name, isService := cutLast(labels, "service")
	n := len(name)
	switch {
	case n == 0, len(labels) == 1 && (name[0] == "node" || name[0] == "addr"),
		n == 1 && strings.HasPrefix(name[0], "_"):
		return true // NXDOMAIN would deny all names below it (RFC 8020)
	case n == 2 && strings.HasPrefix(name[0], "_") && strings.HasPrefix(name[1], "_"): // RFC 2782
		if name[1] == "_tcp" {
			return r.addService(t, name[0][1:], "")
		}
		return r.addService(t, name[0][1:], name[1][1:])
	case isService:
		// Both a tag and a name may have dots.
		return r.addService(t, name[n-1], strings.Join(name[:n-1], ".")) || r.addService(t, strings.Join(name, "."), "")
	case n >= 2 && name[n-1] == "node":
		node, _ := t.Node(strings.Join(name[:n-1], "."))
		if node.Address != "" {
			r.addHosts(t, []string{node.Address})
		}
		return node.Name != ""
	case n == 2 && name[1] == "addr":
		b, err := hex.DecodeString(name[0])
		ip, valid := netip.AddrFromSlice(b)
		if valid = valid && err == nil; valid {
			r.addHosts(t, []string{ip.String()})
		}
		return valid
	}
	return false
}

// addService adds the instances that have a tag and are not critical, in random order. It reports whether there is one.
func (r *reply) addService(t *catalog.Table, name, tag string) bool {
	var list []*catalog.Instance
	for i := range t.Service(name) {
		if i.Status() != catalog.Critical && (tag == "" || i.HasTag(tag)) {
			list = append(list, i)
		}
	}
	// #nosec G404 -- it only spreads load
	rand.Shuffle(len(list), func(a, b int) { list[a], list[b] = list[b], list[a] })
	if r.question.Qtype == dns.TypeSRV {
		r.addTargets(t, list)
		return len(list) > 0
	}
	hosts := make([]string, len(list))
	for at, i := range list {
		hosts[at] = i.Host()
	}
	r.addHosts(t, hosts)
	return len(list) > 0
}

// overflows reports whether the answer has more records than can fit.
func (r *reply) overflows() bool { return len(r.Answer)*minRecordBytes > r.maxBytes }

// truncateToFit drops the records that do not fit. The bit TC tells a resolver to discard the reply and ask over TCP.
// So it is never set over TCP, nor if only additional records are dropped (RFC 2181, section 9).
func (r *reply) truncateToFit(tcp bool) {
	needed, extra := len(r.Answer)+len(r.Ns), slices.Clone(r.Extra)
	r.Truncate(r.maxBytes)
	r.Truncated = !tcp && len(r.Answer)+len(r.Ns) < needed
	if len(r.Extra) < len(extra) {
		// Drop all addresses of a name that lost some, or a resolver would treat the rest as complete. OPT comes first
		// in extra, and is always kept.
		cut := extra[len(r.Extra)].Header().Name
		r.Extra = slices.DeleteFunc(r.Extra, func(record dns.RR) bool { return record.Header().Name == cut })
	}
}

// addHosts adds the addresses of the question's type, each once. A name with a CNAME can have no other records, so a
// host name is used only if none of the hosts is an address.
func (r *reply) addHosts(t *catalog.Table, hosts []string) {
	wanted, seen := r.question.Qtype, map[netip.Addr]bool{}
	for at := 0; at < len(hosts) && !r.overflows(); at++ {
		if ip, err := netip.ParseAddr(hosts[at]); err == nil && !seen[ip] {
			seen[ip] = true
			if record := addressRecord(r.question.Name, ip); wanted == dns.TypeANY || wanted == record.Header().Rrtype {
				r.Answer = append(r.Answer, record)
			}
		}
	}
	if len(seen) == 0 && len(hosts) > 0 &&
		slices.Contains([]uint16{dns.TypeA, dns.TypeAAAA, dns.TypeCNAME, dns.TypeANY}, wanted) {
		r.addAlias(t, hosts)
	}
}

func addressRecord(name string, ip netip.Addr) dns.RR {
	if ip = ip.Unmap(); ip.Is4() {
		return &dns.A{Hdr: header(name, dns.TypeA), A: ip.AsSlice()}
	}
	return &dns.AAAA{Hdr: header(name, dns.TypeAAAA), AAAA: ip.AsSlice()}
}

// addTargets adds an SRV record for each host and port, and the addresses of their targets.
func (r *reply) addTargets(t *catalog.Table, list []*catalog.Instance) {
	seenEndpoints, seenHosts := map[catalog.Endpoint]bool{}, map[string]bool{}
	for _, i := range list {
		endpoint := catalog.Endpoint{Address: i.Host(), Port: i.Port}
		if seenEndpoints[endpoint] || r.overflows() {
			continue
		}
		record := &dns.SRV{Hdr: header(r.question.Name, dns.TypeSRV), Priority: 1, Weight: uint16(i.Weights.Passing),
			Port: uint16(i.Port), Target: dns.Fqdn(i.Host())}
		if i.Status() == catalog.Warning {
			record.Weight = uint16(i.Weights.Warning)
		}
		if ip, err := netip.ParseAddr(i.Host()); err == nil {
			record.Target = hex.EncodeToString(ip.Unmap().AsSlice()) + ".addr." + datacenter + "." + domain + "."
			if !seenHosts[i.Host()] {
				r.Extra = append(r.Extra, addressRecord(record.Target, ip))
			}
		} else {
			r.addAddressesOf(t, record.Target)
		}
		r.Answer, seenEndpoints[endpoint], seenHosts[i.Host()] = append(r.Answer, record), true, true
	}
}
