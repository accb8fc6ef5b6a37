// The entry points. The filters only read, and pass every packet on to the next filter.
#include <linux/pkt_cls.h>

#include "agents/kubelet/calls/tap/bpf/dns.h"
#include "agents/kubelet/calls/tap/bpf/tcp.h"

char licence[] SEC("license") = "Apache-2.0";

static __always_inline int inspect(struct __sk_buff* skb, bool from_pod) {
  struct packet* p = bpf_map_lookup_elem(&kubus_packet, &(__u32){0});
  if (!p) return TC_ACT_UNSPEC;
  p->from_pod = from_pod;
  if (!read_headers(skb, p)) return TC_ACT_UNSPEC;
  if (p->transport == IPPROTO_TCP)
    on_tcp(skb, p);
  else if (p->transport == IPPROTO_UDP && p->key.port == DNS_PORT)
    on_dns(skb, p);
  return TC_ACT_UNSPEC;
}

SEC("tc") int kubus_from_pod(struct __sk_buff* skb) {
  return inspect(skb, true);
}

SEC("tc") int kubus_to_pod(struct __sk_buff* skb) {
  return inspect(skb, false);
}

static long sweep_flow(void* map, struct flow_key* key, union flow* flow, struct packet** packet) {
  struct packet* p = *packet;
  p->key = *key;
  if (!bpf_map_lookup_elem(&kubus_pods, &p->key.veth))
    remove_flow(p);
  else if (key->port)
    sweep_connection(p, &flow->connection);
  else
    sweep_lookups(p, &flow->lookups);
  return 0;
}

static long reset_rows(void* map, __u32* veth, struct tap_pod* pod, void* unused) {
  pod->rows = 0;
  return 0;
}

// The loader runs this. It counts timeouts, begins the next interval, and returns its number.
SEC("tc") int kubus_sweep(struct __sk_buff* skb) {
  // A filter can interrupt the sweep, so each has its own entry.
  struct packet* p = bpf_map_lookup_elem(&kubus_packet, &(__u32){1});
  if (!p) return interval;
  p->now = bpf_ktime_get_ns() / 1000;
  crowded = bpf_for_each_map_elem(&kubus_flows, sweep_flow, &p, 0) > MAX_FLOWS / 2;
  ++interval;
  bpf_for_each_map_elem(&kubus_pods, reset_rows, NULL, 0);
  return interval;
}
