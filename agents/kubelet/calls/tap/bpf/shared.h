// The entries of the maps that both the eBPF program and its loader use.
#pragma once

#include <linux/types.h>

// These have the order of calls::kCounters, calls::PeerType and calls::Protocol.
enum tap_counter {
  TAP_ACCEPTED,
  TAP_REFUSED,
  TAP_UNANSWERED,
  TAP_FAILED_HANDSHAKES,
  TAP_ANSWERS,
  TAP_ERRORS,
  TAP_DENIED,
  TAP_REJECTED,
  TAP_ABANDONED,
  TAP_DROPPED,
  TAP_OVERDUE,
  TAP_RETRANSMISSIONS,
  TAP_COUNTERS,
};
enum tap_peer_type { TAP_ADDRESS, TAP_DNS = 2, TAP_OTHERS };
enum tap_protocol {
  TAP_UNKNOWN,
  TAP_HTTP1,
  TAP_HTTP2,
  TAP_TLS,
  TAP_POSTGRES,
  TAP_MYSQL,
  TAP_REDIS
};

#define TAP_BOUNDS_MS 1, 2, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10000, 30000, 60000
enum { TAP_BUCKETS = 16, TAP_SERVER_PORTS = 16 };

// Its key is the index of the veth.
struct tap_pod {
  __s32 namespace_id;
  __s32 flows, rows;                     // its entries in these maps
  __u16 server_ports[TAP_SERVER_PORTS];  // a cache of the ports on which it has listened
};

struct tap_row_key {
  __u32 veth;
  __be32 address[4];  // IPv4 is mapped to IPv6
  __u16 port;
  __u8 type, interval;
};

struct tap_row {
  __u32 counters[TAP_COUNTERS], latencies[TAP_BUCKETS];
  __u64 latency_sum_us;
  __u8 protocol;
};
