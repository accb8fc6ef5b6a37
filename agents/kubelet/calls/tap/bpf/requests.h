// The life of a request, in any protocol.
#pragma once

#include "agents/kubelet/calls/tap/bpf/packet.h"

// A caller that closes sooner hasn't waited. It has only finished sending.
enum { MIN_PATIENCE = 50 * MS };
// After this many answers in a row, an unknown protocol is taken to answer every message.
enum { TRUSTED = 8, ALWAYS_TRUSTED };

static void ask(struct packet* p, struct request* r, enum request_state state) {
  if (state == TENTATIVE && r->state >= WAITING) return;
  r->sent_at = p->now;
  if (r->state < state) r->state = state;
}

// Handles bytes that may be a request, or a part of a one-way stream.
static void ask_if_trusted(struct packet* p, struct connection* c) {
  struct request* r = c->requests;
  if (c->trust != ALWAYS_TRUSTED && r->state && since(p, r->sent_at) > MIN_PATIENCE) {
    c->trust = 0;
    r->state = NO_REQUEST;
  }
  ask(p, r, c->trust >= TRUSTED ? WAITING : TENTATIVE);
}

static __noinline void answer(struct packet* p, struct connection* c, struct request* r,
                              enum tap_counter kind) {
  c->possible_latency = c->silent_since = 0;
  if (!r->state) return;
  r->state = NO_REQUEST;
  if (c->trust < TRUSTED) ++c->trust;
  add(p, kind, 1, c->protocol, since(p, r->sent_at));
}

// Counts the record that may have been the answer, because no better one has followed.
static __noinline void accept_possible_answer(struct packet* p, struct connection* c) {
  if (!c->possible_latency) return;
  c->requests->sent_at = p->now - c->possible_latency;
  answer(p, c, c->requests, TAP_ANSWERS);
}

// The packet's sender has closed the request's stream or connection.
static __noinline void cancel(struct packet* p, struct connection* c, struct request* r) {
  if (r->state < WAITING) return;
  if (p->from_pod && since(p, r->sent_at) < MIN_PATIENCE) {
    if (!(p->flags & FIN)) r->state = NO_REQUEST;
    return;
  }
  r->state = NO_REQUEST;
  if (!p->from_pod && c->pod.closed) return;
  count(p, c, p->from_pod ? TAP_ABANDONED : TAP_DROPPED);
}

static void drop_requests(struct connection* c) {
  for (int i = 0; i < MAX_STREAMS; ++i) c->requests[i].state = NO_REQUEST;
}

static __noinline void sweep_request(struct packet* p, struct connection* c, struct request* r) {
  if (!r->state || since(p, r->sent_at) < 5 * SECOND) return;
  accept_possible_answer(p, c);
  if (r->state == TENTATIVE) r->state = NO_REQUEST;
  if (r->state != WAITING) return;
  r->state = OVERDUE;
  count(p, c, TAP_OVERDUE);
}
