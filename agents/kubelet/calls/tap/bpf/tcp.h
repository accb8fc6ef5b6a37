// Follows the TCP connections that a Pod has opened.
#pragma once

#include "agents/kubelet/calls/tap/bpf/http2.h"
#include "agents/kubelet/calls/tap/bpf/plain.h"
#include "agents/kubelet/calls/tap/bpf/tls.h"

enum { FIRST_EPHEMERAL_PORT = 32768, MAX_FRAMES = 64, PACKETS_TO_RECOGNIZE = 8 };
// Linux repeats a lost SYN after one second, and a lost request after 200 ms.
enum { CONNECT_TIMEOUT = 2500 * MS, MAX_PROBE_DELAY = 100 * MS };

static __noinline void recognize(struct __sk_buff* skb, struct packet* p, struct connection* c) {
  const __u8* b = p->bytes;
  // Databases switch to TLS after their first messages.
  bool may_switch = c->protocol == TAP_POSTGRES || c->protocol == TAP_MYSQL;
  if ((!c->protocol || (may_switch && b[0] == TLS_HANDSHAKE && b[2])) && is_tls_record(b))
    return begin_tls(skb, p, c);
  if (c->protocol) return;
  if (is_http_request(b))
    c->protocol = TAP_HTTP1;
  else if (is_redis_request(b))
    c->protocol = TAP_REDIS;
  else if (is_postgres_request(p))
    c->protocol = TAP_POSTGRES;
  else if (is_http2_request(p))
    c->protocol = TAP_HTTP2;
  else if (mysql_size(b) == p->size && !b[3] && (b[4] == COM_QUERY || b[4] == COM_EXECUTE))
    c->protocol = TAP_MYSQL;
  if (!c->protocol) return;
  c->trust = ALWAYS_TRUSTED;
  c->requests->state = NO_REQUEST;
}

struct frames {
  struct __sk_buff* skb;
  struct packet* packet;
  struct connection* connection;
  struct sender* sender;
};

// Handles the frame at the cursor. Returns true to end the loop.
static long on_frame(__u32 index, struct frames* f) {
  struct packet* p = f->packet;
  struct connection* c = f->connection;
  if (!peek(f->skb, p, p->cursor)) return true;
  __u32 size = c->protocol == TAP_TLS ? on_tls_record(p, c, f->sender) : on_http2_frame(p, c);
  if (!size) return true;
  p->cursor += size;
  return false;
}

static __always_inline void on_frames(struct __sk_buff* skb, struct packet* p, struct connection* c,
                                      struct sender* sender) {
  // After a gap, the start of a packet is the best guess for the start of a frame.
  bool lost = (__s32)(sender->next_frame - p->seq) < 0;
  p->cursor = lost ? 0 : sender->next_frame - p->seq;
  p->ends_handshake = false;
  bpf_loop(MAX_FRAMES, on_frame, &(struct frames){skb, p, c, sender}, 0);
  sender->next_frame = p->seq + p->cursor;
  if (p->from_pod || (!lost && p->cursor >= p->size)) return;
  drop_requests(c);  // their answers may be in the bytes that weren't read
  c->silent_since = 0;
}

static __always_inline void on_data(struct __sk_buff* skb, struct packet* p, struct connection* c,
                                    struct sender* sender) {
  if (!sender->packets && !sender->next_byte) sender->next_byte = sender->next_frame = p->seq;
  __s32 gap = p->seq - sender->next_byte;
  if (gap == -1 && p->size == 1) return;  // a keep-alive probe
  // Without any loss, Linux repeats its last packet if the acknowledgement is delayed.
  bool probes_tail = gap + p->size == 0 && since(p, c->seen_at) < MAX_PROBE_DELAY;
  if (gap < 0 && !probes_tail) count(p, c, TAP_RETRANSMISSIONS);
  if (gap + (__s32)p->size <= 0) return;
  sender->next_byte = p->seq + p->size;
  if (sender->packets < 255) ++sender->packets;
  peek(skb, p, gap ? p->size : 0);  // out of order, the bytes are no start of a message
  if (p->from_pod && sender->packets <= PACKETS_TO_RECOGNIZE) recognize(skb, p, c);
  if (!c->pod.packets && sender->packets == 1 && is_mysql_greeting(p)) {
    c->protocol = TAP_MYSQL;
    c->trust = ALWAYS_TRUSTED;
    ask(p, c->requests, TENTATIVE);
  }
  if (c->protocol == TAP_TLS || c->protocol == TAP_HTTP2) return on_frames(skb, p, c, sender);
  sender->next_frame = sender->next_byte;
  if (p->from_pod)
    on_plain_request(p, c);
  else if (c->requests->state)
    on_plain_reply(skb, p, c);
}

static __noinline void on_close(struct packet* p, struct connection* c, struct sender* sender) {
  if (sender->closed && !(p->flags & RST)) return;
  accept_possible_answer(p, c);
  if (c->phase == HANDSHAKE) count(p, c, TAP_FAILED_HANDSHAKES);
  if (c->lacks_login) count(p, c, TAP_DENIED);
  c->lacks_login = false;
  bool overtook_answer =
      !p->from_pod && sender->next_byte && (__s32)(p->seq - sender->next_byte) > 1;
  if (c->phase == HANDSHAKE || overtook_answer) drop_requests(c);
  c->phase = OPEN;
  for (int i = 0; i < MAX_STREAMS; ++i) cancel(p, c, &c->requests[i]);
  sender->closed = true;
  if (p->flags & RST || (c->pod.closed && c->peer.closed)) remove_flow(p);
}

// Counts only the first outcome of an attempt to connect.
static __noinline void end_attempt(struct packet* p, struct connection* c,
                                   enum tap_counter outcome) {
  if (c->phase != CONNECTING) return;
  c->phase = CONNECT_FAILED;
  count(p, c, outcome);
}

static __noinline void on_syn(struct packet* p, struct connection* c) {
  if (c) c->seen_at = p->now;
  if (c && c->pod.next_byte == p->seq + 1) return count(p, c, TAP_RETRANSMISSIONS);
  if (c) {  // the port is in use again
    end_attempt(p, c, TAP_UNANSWERED);
    remove_flow(p);
  }
  c = (struct connection*)add_flow(p);
  if (c) c->pod.next_byte = c->pod.next_frame = p->seq + 1;
}

static __noinline void on_reply_to_syn(struct packet* p, struct connection* c) {
  if (p->unreachable) return end_attempt(p, c, TAP_REFUSED);  // the Pod may still repeat its SYN
  if (p->flags & RST) {
    end_attempt(p, c, TAP_REFUSED);
    remove_flow(p);
  } else if (p->flags & SYN) {
    end_attempt(p, c, TAP_ACCEPTED);
    c->phase = OPEN;
    c->peer.next_byte = c->peer.next_frame = p->seq + 1;
    if (p->key.port == MYSQL_PORT) ask(p, c->requests, WAITING);  // for the greeting
  }
}

static bool has_listener(struct __sk_buff* skb, struct packet* p, struct tap_pod* pod) {
  struct bpf_sock_tuple to = {.ipv6 = {}};
  struct bpf_sock* listener;
  if (p->ipv6) {
    __builtin_memcpy(to.ipv6.daddr, p->own_address, sizeof p->own_address);
    to.ipv6.dport = bpf_htons(p->key.own_port);
    listener = bpf_sk_lookup_tcp(skb, &to, sizeof to.ipv6, pod->namespace_id, 0);
  } else {
    to.ipv4.daddr = p->own_address[3];
    to.ipv4.dport = bpf_htons(p->key.own_port);
    listener = bpf_sk_lookup_tcp(skb, &to, sizeof to.ipv4, pod->namespace_id, 0);
  }
  if (!listener) return false;
  bpf_sk_release(listener);
  return true;
}

// Returns whether the Pod has opened this connection, although its SYN wasn't seen.
static __noinline bool is_earlier_call(struct __sk_buff* skb, struct packet* p) {
  if (!p->from_pod || p->key.own_port < FIRST_EPHEMERAL_PORT || p->flags & (FIN | RST))
    return false;
  struct tap_pod* pod = bpf_map_lookup_elem(&kubus_pods, &p->key.veth);
  if (!pod) return false;
  // A server that shuts down closes its listener before it sends its last answers.
  __u16* known = &pod->server_ports[p->key.own_port % TAP_SERVER_PORTS];
  if (*known == p->key.own_port) return false;
  if (!(p->flags & SYN) && !has_listener(skb, p, pod)) return true;
  *known = p->key.own_port;
  return false;
}

static __always_inline void on_tcp(struct __sk_buff* skb, struct packet* p) {
  if (!p->size && !(p->flags & (SYN | FIN | RST)) && !p->unreachable) return;
  bool opens = p->from_pod && (p->flags & (SYN | ACK)) == SYN;
  // This spares the packets of most servers a search in the map.
  static bool has_low_client_ports;
  if (p->key.own_port < FIRST_EPHEMERAL_PORT && !has_low_client_ports) {
    if (!opens) return;
    has_low_client_ports = true;
  }
  p->now = bpf_ktime_get_ns() / 1000;
  struct connection* c = bpf_map_lookup_elem(&kubus_flows, &p->key);
  if (opens) return on_syn(p, c);
  // With a second test of `c`, the verifier of Linux 6.1 follows a path on which they disagree.
  if (!c) {
    if (!is_earlier_call(skb, p)) return;
    c = (struct connection*)add_flow(p);
    if (!c) return;
    c->phase = OPEN;
  }
  if (c->phase < HANDSHAKE && !p->from_pod) return on_reply_to_syn(p, c);
  if (c->phase < HANDSHAKE || p->unreachable) return;
  if (p->flags & SYN) return count(p, c, TAP_RETRANSMISSIONS);
  struct sender* sender = p->from_pod ? &c->pod : &c->peer;
  if (p->size && !(p->flags & RST)) on_data(skb, p, c, sender);
  c->seen_at = p->now;
  if (p->flags & (FIN | RST)) on_close(p, c, sender);
}

static void sweep_connection(struct packet* p, struct connection* c) {
  __s32 max_idle = c->pod.closed || c->peer.closed ? 30 * SECOND : 1800 * SECOND;
  if (c->phase < HANDSHAKE) {
    if (since(p, c->began_at) > CONNECT_TIMEOUT) end_attempt(p, c, TAP_UNANSWERED);
    max_idle = CONNECT_TIMEOUT + 2 * (c->seen_at - c->began_at);  // the pauses between SYNs double
  }
  for (int i = 0; i < MAX_STREAMS; ++i) sweep_request(p, c, &c->requests[i]);
  if (since(p, c->seen_at) > max_idle) remove_flow(p);
}
