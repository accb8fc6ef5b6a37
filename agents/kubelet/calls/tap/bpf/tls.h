// The records of TLS. Only their types, sizes and order are visible.
#pragma once

#include "agents/kubelet/calls/tap/bpf/requests.h"

enum { TLS_CHANGE_CIPHER = 20, TLS_ALERT, TLS_HANDSHAKE, TLS_DATA };
enum { TLS_HEADER_SIZE = 5, TLS13_OVERHEAD = 17, TLS_ALPN = 16, MAX_EXTENSIONS = 24 };
// Sizes before encryption. HTTP/2's WINDOW_UPDATE is as long as its RST_STREAM.
enum { ALERT_SIZE = 2, FINISHED_SIZE = 16, ACK_SIZE = 9, RESET_SIZE = 13, PING_SIZE = 17 };
enum { LARGE_SIZE = 2048 };

static bool is_tls_record(const __u8* b) {
  return between(b[0], TLS_CHANGE_CIPHER, TLS_DATA) && b[1] == 3 && b[2] <= 3;
}

// Returns whether the ClientHello first offers "h2", "http/1.1" or "grpc-exp".
static __noinline bool offers_http(struct __sk_buff* skb, struct packet* p) {
  const __u8* b = p->bytes;
  p->cursor = 44 + b[43];  // behind the session's ID
  peek(skb, p, p->cursor);
  p->cursor += 2 + be16(b) + 4;  // behind the ciphers, the compression and the extensions' size
  for (int i = 0; i < MAX_EXTENSIONS && peek(skb, p, p->cursor); ++i) {
    if (be16(b) == TLS_ALPN) return b[7] == 'h' || b[7] == 'g';
    p->cursor += 4 + be16(b + 2);
  }
  return false;
}

static void begin_tls(struct __sk_buff* skb, struct packet* p, struct connection* c) {
  c->protocol = TAP_TLS;
  c->tls_overhead = TLS13_OVERHEAD;
  if (p->bytes[0] != TLS_HANDSHAKE) return;
  c->phase = HANDSHAKE;
  c->tls_content = offers_http(skb, p) ? CONTENT_HTTP : CONTENT_OTHER;
  if (c->tls_content == CONTENT_HTTP) c->trust = ALWAYS_TRUSTED;
  ask(p, c->requests, WAITING);
}

static void on_handshake_record(struct packet* p, struct connection* c, __u8 type, __u32 size) {
  if (!p->from_pod) c->requests->state = NO_REQUEST;
  if (!p->from_pod && type == TLS_HANDSHAKE && c->peer.last_record_size == 1 && size <= 80) {
    c->phase = OPEN;  // TLS 1.2: the server's Finished follows its ChangeCipherSpec
    c->tls_overhead = size - FINISHED_SIZE;
  } else if (p->from_pod && type == TLS_DATA && size > ALERT_SIZE + TLS13_OVERHEAD) {
    c->phase = OPEN;  // TLS 1.3: the client has accepted the certificate
    c->possible_tickets = 2;
    p->ends_handshake = true;
  }
}

static bool is_control(__u32 size) {
  return size == RESET_SIZE || size == PING_SIZE || size == RESET_SIZE + PING_SIZE;
}

// Matches the sums of up to three control frames. Short messages can have these sizes too.
static bool may_be_control(__u32 size) {
  return is_control(size) || size == ACK_SIZE || size == 22 || size == 26 || size == 34 ||
         size == 39 || size == 43 || size == 47;
}

static void on_pod_control(struct packet* p, struct connection* c, __u32 size) {
  struct request* r = c->requests;
  __u32 last = c->peer.last_record_size - c->tls_overhead;
  if (size == PING_SIZE && (last == PING_SIZE || last == RESET_SIZE + PING_SIZE)) {
    // The Pod acknowledges a ping. So this is HTTP/2, and the peer's record was no answer.
    c->tls_content = CONTENT_HTTP;
    c->trust = ALWAYS_TRUSTED;
    if (r->state == TENTATIVE && c->silent_since) r->state = WAITING;
  }
  if (size != RESET_SIZE && size != RESET_SIZE + PING_SIZE) return;
  // A client updates its window right after a request or an answer. After silence, it resets.
  if (!c->silent_since || since(p, c->silent_since) < MIN_PATIENCE) return;
  if (c->large_record_at && p->now - c->large_record_at < 2 * SECOND) return;  // a slow reader
  if (c->possible_latency && since(p, r->sent_at + c->possible_latency) < MIN_PATIENCE) return;
  if (size == RESET_SIZE && since(p, r->sent_at) < 5 * MS) return;
  c->was_reset = true;
  r->state = NO_REQUEST;
  c->possible_latency = 0;
  count(p, c, TAP_ABANDONED);
}

static __noinline void on_pod_record(struct packet* p, struct connection* c, __u32 size) {
  struct request* r = c->requests;
  if (size == ALERT_SIZE) {  // close_notify: the last message may have been a goodbye
    c->possible_tickets = 0;
    // The Pod's reply to the peer's close_notify can come before the peer's FIN.
    if (c->peer.last_record_size - c->tls_overhead == ALERT_SIZE && r->state >= WAITING &&
        !c->possible_latency) {
      r->state = NO_REQUEST;
      count(p, c, TAP_DROPPED);
    }
    if (r->state && since(p, r->sent_at) < MIN_PATIENCE) r->state = TENTATIVE;
    return;
  }
  if (c->possible_tickets == 2 && (size == 4 + 32 || size == 4 + 48)) {
    r->state = NO_REQUEST;  // Finished, after the client's certificate
    return;
  }
  if (c->tls_content != CONTENT_OTHER && may_be_control(size) && size <= RESET_SIZE + PING_SIZE)
    return on_pod_control(p, c, size);
  if (r->state == TENTATIVE || c->pod.last_record_size >= LARGE_SIZE) c->silent_since = 0;
  accept_possible_answer(p, c);
  // The goodbyes of databases, COM_STMT_CLOSE and the pongs of WebSockets are this short.
  if (p->ends_handshake || size <= 10 || (c->tls_content != CONTENT_OTHER && may_be_control(size)))
    return ask(p, r, TENTATIVE);
  ask_if_trusted(p, c);
  if (!c->silent_since && r->state == WAITING) c->silent_since = p->now;
}

static __noinline void on_peer_record(struct packet* p, struct connection* c, __u32 size) {
  __u8 tickets = c->possible_tickets;
  if (tickets) --c->possible_tickets;
  if (size >= LARGE_SIZE) c->large_record_at = p->now;
  bool may_be_unrelated = (tickets == 2 || c->was_reset) && size < LARGE_SIZE;
  if (!is_control(size)) c->was_reset = false;
  if (size == ALERT_SIZE) {
    // A server of TLS 1.3 refuses a client's certificate after the client has finished.
    if (tickets == 2 && !c->pod.closed && since(p, c->began_at) < SECOND) c->phase = HANDSHAKE;
  } else if (tickets == 1 && size + TLS13_OVERHEAD == c->peer.last_record_size) {
    c->possible_latency = 0;  // OpenSSL sends two session tickets of equal size
  } else if (c->tls_content == CONTENT_HTTP && is_control(size) &&
             since(p, c->requests->sent_at) < MIN_PATIENCE) {
    if (c->requests->state) c->requests->state = TENTATIVE;  // an empty answer can be this short
  } else if (may_be_unrelated || (c->tls_content != CONTENT_OTHER && may_be_control(size))) {
    if (c->requests->state) c->possible_latency = since(p, c->requests->sent_at) | 1;
  } else {
    c->possible_tickets = 0;
    // The answer is for the oldest short request, unless these form a long stream.
    if (c->tls_content == CONTENT_HTTP && c->silent_since && since(p, c->silent_since) < 5 * SECOND)
      c->requests->sent_at = c->silent_since;
    answer(p, c, c->requests, TAP_ANSWERS);
  }
}

// Handles the record in p->bytes. Returns its size, or 0 if it is invalid.
static __noinline __u32 on_tls_record(struct packet* p, struct connection* c,
                                      struct sender* sender) {
  if (p->size - p->cursor < TLS_HEADER_SIZE || !is_tls_record(p->bytes)) return 0;
  __u32 type = p->bytes[0], size = be16(p->bytes + 3);
  if (c->phase == HANDSHAKE) {
    on_handshake_record(p, c, type, size);
  } else if (type == TLS_DATA || type == TLS_ALERT) {
    __u32 content = type == TLS_ALERT ? ALERT_SIZE : size - c->tls_overhead;
    if (p->from_pod)
      on_pod_record(p, c, content);
    else
      on_peer_record(p, c, content);
  }
  sender->last_record_size = size;
  return TLS_HEADER_SIZE + size;
}
