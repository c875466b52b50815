package dns

import (
	"github.com/miekg/dns"

	"paxos/internal/store/catalog"
)

// A service's address may be a host name, which is answered with a CNAME. If that name is in this server's own domain,
// the reply also includes its records, which come from the catalog of services.

// maxResolvedAliases limits the host names that one reply resolves. The resolver asks for any further names itself.
const maxResolvedAliases = 32

// resolveAlias returns the records of a host name in this server's own domain (RFC 1034, section 4.3.2). It returns
// them only once in each reply, which ends a loop of aliases.
func (r *reply) resolveAlias(t *catalog.Table, name string, kind uint16) []dns.RR {
	labels, inDomain := cutLast(labelsOf(name), domain)
	q := dns.Question{Name: dns.CanonicalName(name), Qtype: kind}
	if !inDomain || r.resolved[q] || len(r.resolved) >= maxResolvedAliases {
		return nil
	}
	r.resolved[q], q.Name = true, name
	labels, _ = cutLast(labels, datacenter)
	inner := &reply{Msg: new(dns.Msg), maxBytes: r.maxBytes, question: q, resolved: r.resolved}
	inner.resolve(t, labels)
	return inner.Answer
}

// addAlias adds a CNAME to one of the host names, and that name's records. It prefers a name that resolves to an
// address, or to a name in another domain.
func (r *reply) addAlias(t *catalog.Table, hosts []string) {
	for _, host := range hosts {
		r.Answer = []dns.RR{&dns.CNAME{Hdr: header(r.question.Name, dns.TypeCNAME), Target: dns.Fqdn(host)}}
		if r.question.Qtype == dns.TypeCNAME {
			return
		}
		r.Answer = append(r.Answer, r.resolveAlias(t, dns.Fqdn(host), r.question.Qtype)...)
		last, isAlias := r.Answer[len(r.Answer)-1].(*dns.CNAME)
		if !isAlias || !dns.IsSubDomain(domain+".", last.Target) {
			return
		}
	}
}

// addAddressesOf adds the records of an SRV target that is a host name to the additional section, if they may fit.
func (r *reply) addAddressesOf(t *catalog.Table, target string) {
	if records := r.resolveAlias(t, target, dns.TypeANY); (len(r.Extra)+len(records))*minRecordBytes <= r.maxBytes {
		r.Extra = append(r.Extra, records...)
	}
}
