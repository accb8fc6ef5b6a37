// Joins the queries for all search domains and address families to look-ups. A look-up succeeds
// with the first address. Only a sweep can tell that none has come.
#pragma once

#include "agents/kubelet/calls/tap/bpf/packet.h"

enum { DNS_PORT = 53, DNS_HEADER_SIZE = 12, DNS_A = 1, DNS_AAAA = 28 };
// A resolver sends a look-up's next query within DNS_PAUSE. Most resolvers give up after 5 seconds.
enum { DNS_PAUSE = 500 * MS, DNS_TIMEOUT = 4 * SECOND };

// Hashes the question and its first label. Returns false unless it asks for an address, because
// healthy clients try SRV, TXT and PTR records that don't exist.
static __noinline bool read_question(struct packet* p) {
  const __u8* name = p->bytes + DNS_HEADER_SIZE;
  p->key = (struct flow_key){.veth = p->key.veth};
  p->question = 0;
  for (__u32 i = 0; i < sizeof p->bytes - DNS_HEADER_SIZE - 2; ++i) {
    if (!name[i]) {
      __u32 type = be16(name + i + 1);
      p->question += type;
      return DNS_HEADER_SIZE + i + 2 < p->size && (type == DNS_A || type == DNS_AAAA);
    }
    p->question = (p->question ^ (name[i] | 0x20)) * 16777619;  // FNV-1a, ignoring case
    if (i == *(volatile const __u8*)name) p->key.address[0] = p->question;
  }
  return false;
}

static void on_query(struct packet* p, struct lookups* l, __u32 id) {
  if (!l->open && (!l->resolved_at || since(p, l->resolved_at) > DNS_PAUSE))
    l->first_question = p->question;
  if (p->question == l->first_question) {
    if (l->open && id == l->first_id) {
      if (l->outcome == TAP_UNANSWERED) add(p, TAP_RETRANSMISSIONS, 1, TAP_UNKNOWN, 0);
    } else {
      if (!l->open) {
        l->began_at = p->now;
        l->pending_queries = 0;
        l->outcome = TAP_UNANSWERED;
      }
      __sync_fetch_and_add(&l->open, 1);
      l->first_id = id;
      l->asked_at = p->now;
    }
  }
  __sync_fetch_and_add(&l->pending_queries, 1);
}

static void end_lookups(struct packet* p, struct lookups* l) {
  __s32 open = l->open;
  l->open = 0;
  if (open) add(p, l->outcome, open, TAP_UNKNOWN, l->latency);
}

static __noinline void on_dns(struct __sk_buff* skb, struct packet* p) {
  if (!peek_up_to(skb, p, 0, sizeof p->bytes)) return;
  __u32 id = (__u32)p->key.own_port << 16 | be16(p->bytes);
  if (!read_question(p)) return;
  p->now = bpf_ktime_get_ns() / 1000;
  struct lookups* l = bpf_map_lookup_elem(&kubus_flows, &p->key);
  if (!l && p->from_pod) l = (struct lookups*)add_flow(p);
  if (!l) return;
  l->seen_at = p->now;
  if (p->from_pod) return on_query(p, l, id);
  __sync_fetch_and_add(&l->pending_queries, -1);
  l->latency = since(p, l->asked_at);
  bool failed = p->bytes[3] & 15, truncated = p->bytes[2] & 2, has_records = be16(p->bytes + 6);
  l->outcome = failed ? TAP_ERRORS : TAP_ANSWERS;
  if (p->unreachable) l->outcome = TAP_REFUSED;
  if (l->outcome != TAP_ANSWERS || !(has_records || truncated)) return;
  l->resolved_at = p->now;
  end_lookups(p, l);
}

static void sweep_lookups(struct packet* p, struct lookups* l) {
  bool busy = since(p, l->seen_at) < DNS_PAUSE;
  if (!l->open && busy) return;
  if (l->open && (busy || l->pending_queries > 0) && since(p, l->began_at) < DNS_TIMEOUT) return;
  if (l->outcome != TAP_REFUSED && l->pending_queries >= l->open) l->outcome = TAP_UNANSWERED;
  // The search for the other address family can begin after the name has been resolved.
  if (l->outcome == TAP_ERRORS && l->resolved_at && l->seen_at - l->resolved_at < DNS_PAUSE)
    l->outcome = TAP_ANSWERS;
  end_lookups(p, l);
  remove_flow(p);
}
