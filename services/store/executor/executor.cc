#include "services/store/executor/executor.h"

#include <algorithm>
#include <boost/json/monotonic_resource.hpp>

#include "bus/actors.h"
#include "bus/jumps.h"
#include "bus/metrics/metrics.h"
#include "schemas/bus/event_generated.h"
#include "schemas/bus/sources.h"
#include "schemas/bus/verbs.h"
#include "schemas/coordination/v1/coordination_generated.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/guards/delegation.h"
#include "services/common/kinds/guards/guards.h"
#include "services/store/admission/reviews.h"
#include "services/store/auth/node_restriction.h"
#include "services/store/custom/definitions.h"
#include "services/store/errors/errors.h"
#include "services/store/executor/publish.h"
#include "services/store/guards/delegation.h"
#include "services/store/operation/access.h"
#include "services/store/operation/accesses.h"
#include "services/store/operation/audit.h"
#include "services/store/operation/open_kinds.h"
#include "services/store/releases/admission.h"
#include "services/store/verbs/verbs.h"
#include "services/store/write/new_kinds.h"
#include "services/store/write/quota_status.h"

namespace kubus::store {
namespace {

constexpr int64_t kMillisecond = 1'000'000;
constexpr size_t kScratchBytes = 256 * 1024;

// Of what may wait for the tables: the last part is for urgent requests.
constexpr size_t kReservePercent = 125;

// Returns the key under which a request is remembered.
std::string key_of(const Incoming& in) {
  return in.actor + '\n' + in.id();
}

// Returns how many of the waiting requests a turn may take. Writers that are answered together
// write again together, and then bus, store and disk work one after the other. Two halves overlap.
size_t overlap_limit(size_t waiting, const State& state) {
  constexpr size_t kWorthASync = 20;  // requests
  bool journal_idle = state.latest().revision() == state.committed().revision();
  return journal_idle && waiting / 2 >= kWorthASync ? waiting / 2 : SIZE_MAX;
}

Origin origin_of(const Incoming& in) {
  Origin out;
  out.actor = in.actor;
  out.request_id = in.id();
  const wire::Request& r = *in.request;
  out.source = source_of(r);
  Caller caller = caller_of(in);
  if (caller.identity != nullptr) out.user = text_of(caller.identity->user());
  if (in.delegation) in.delegation->attribute(&out);
  if (caller.impersonator != nullptr)
    out.source.append(wire::kImpersonatedBy).append(text_of(caller.impersonator->user()));
  return out;
}

void set_cause(const wire::Cause* cause, Origin* origin) {
  constexpr flatbuffers::uoffset_t kMaxCauses = 4;
  origin->trigger = cause == nullptr ? 0 : static_cast<uint8_t>(cause->trigger());
  origin->cause_revisions.clear();
  if (cause == nullptr || cause->revisions() == nullptr) return;
  for (flatbuffers::uoffset_t i = 0; i < std::min(kMaxCauses, cause->revisions()->size()); ++i)
    origin->cause_revisions.push_back(cause->revisions()->Get(i));
}

// Whether the operation answers with the object of that event. `own`: its request wrote the event.
bool is_result_of(const Scope& s, const wire::Event& event, bool own) {
  using wire::Verb;
  if (text_of(event.group()) != s.kind->group || text_of(event.resource()) != s.kind->resource ||
      text_of(event.namespace_()) != s.ns)
    return false;
  Verb verb = s.op.verb();
  bool added = event.type() == wire::EventType::Added;
  if (verb == Verb::Create) return own && added;  // the name may be generated
  if (text_of(event.name()) != s.name) return false;
  // The right to replace an object doesn't show what others wrote into it.
  if (verb == Verb::Update && s.subresource.empty())
    return own && text_of(event.subresource()).empty();
  if (verb != Verb::Update && verb != Verb::Patch && verb != Verb::Apply && verb != Verb::Delete)
    return false;
  // A write that changed nothing has the revision of an earlier one. Once the object has changed,
  // that revision would open its past.
  return own || s.find(*s.kind, s.ns, s.name).revision == Revision(event.revision());
}

// If such a patch fails, its outcome keeps a revision. By that, record_accesses() knows that it has
// read the Secret, also in a repetition.
bool patches_secret(const wire::Operation& op) {
  return op.verb() == wire::Verb::Patch && text_of(op.resource()) == "secrets";
}

// Returns the outcome of a refused operation, with what its client needs to continue.
OutcomeData refused(const wire::Operation& op, OutcomeData partial, Error why) {
  OutcomeData out;
  if (why.code == Code::kConflict || patches_secret(op)) out.revision = partial.revision;
  out.failure = std::move(why);
  out.continue_token = std::move(partial.continue_token);
  out.warnings = std::move(partial.warnings);
  return out;
}

// On the bus, Wait::kConversion is a failure with the object and the version that it needs.
OutcomeData conversion_needed(OutcomeData partial) {
  OutcomeData out{.object = std::move(partial.object), .convert_to = std::move(partial.convert_to)};
  out.failure = Error(Code::kBadRequest, "the object must be converted to " + out.convert_to +
                                             ", which needs the Kubernetes API; use kubectl");
  return out;
}

bool has_connect(const wire::Request& request) {
  return std::any_of(request.operations()->begin(), request.operations()->end(),
                     [](const wire::Operation* op) { return op->verb() == wire::Verb::Connect; });
}

bool is_on_namespace(const wire::Operation& op) {
  return text_of(op.resource()) == "namespaces" && text_of(op.group()).empty();
}

// The writes of an atomic request see the definitions that it has written.
const schema::Registry& kinds_for_operation(Environment& env, const Transaction* tx,
                                            const wire::Request& request,
                                            const wire::Operation& op) {
  if (tx == nullptr || !wire::is_write(op.verb()) || !request.atomic() ||
      request.operations()->size() < 2)
    return env.ports.kinds;
  std::string definition = string_of(op.resource()).append(".").append(text_of(op.group()));
  const schema::Registry& kinds = kinds_defined_by(env, tx->view(), definition);
  // In this order, because a scan of all operations for each of them would be quadratic.
  return &kinds == &env.ports.kinds || may_define_own_kinds(request) ? kinds : env.ports.kinds;
}

Error reply_is_full() {
  return {Code::kTooLarge, "the answer doesn't fit into one message: request less"};
}

// Counts an outcome against the room that is left in its reply. If it doesn't fit, a read fails and
// a write loses its objects.
Status take_room(bool writes, size_t* room, OutcomeData* out) {
  *room -= std::min(*room, out->bytes());
  if (*room > 0) return {};
  out->object = Payload();
  out->items.clear();
  return writes ? Status() : Status(reply_is_full());
}

Status authorize_delegated(const Scope& s, const Delegation& delegation) {
  // As for a client, a request goes on after it has deleted its own caller's account.
  const bool has_begun = s.tx != nullptr && s.env.request_start <= s.view().revision();
  if (Status st = has_begun ? Status() : delegation.check_identity(s.env.roles, s.view()); !st)
    return st;
  return delegation.check_operation(s.op.verb(), s.kind, s.env.authorizer, s.env.roles, s.view());
}

// Whether a write is accepted while the store is nearly full. Without their Leases the controllers
// would neither report that nor delete dependents, and nodes would count as lost.
bool may_use_last_room(const Scope& s) {
  if (s.op.verb() == wire::Verb::Delete || s.op.verb() == wire::Verb::DeleteCollection) return true;
  std::string_view actor = s.caller.actor, resource = s.kind ? s.kind->builtin_resource() : "";
  if (actor == "store" || resource == "revocations") return true;
  if (actor == "controllers" && resource == "clusterproblems") return true;
  return resource == "leases" && s.caller.identity == nullptr && !bus::is_person(actor) &&
         bus::find_actor(actor) != nullptr;
}

}  // namespace

Executor::Executor(Environment environment, const bus::Subjects& subjects, FairQueues& queues,
                   Replier& replier, ExecutorOptions options)
    : env_(std::move(environment)),
      subjects_(subjects),
      queues_(queues),
      replier_(replier),
      options_(options),
      refusals_(options.remember_refusals, options.refusal_bytes),
      bulk_reads_(env_.ports.clock, [this] { wake(); }),
      list_reads_(env_, replier,
                  [this](const Incoming& i) {
                    if (!refuse_if_late(i)) answer(i.reply_to, run_operations(i).value());
                  }),
      outline_(env_.ports, env_.state, options.outline_ahead),
      side_work_(env_.ports, [this](const Incoming& incoming) { resume(key_of(incoming)); }) {
  env_.outline = &outline_;
  env_.side = &side_work_;
  env_.definitions = std::make_shared<Definitions>();
  env_.state.on_relief([this] { wake(); });
}

void Executor::wake() {
  if (awake_) return;
  awake_ = true;
  turn_timer_ = env_.ports.clock.after(bus::Duration(0), [this] { turn(); });
}

void Executor::turn() {
  awake_ = false;
  bus::Instant began = env_.ports.clock.now();
  if (duty_ == Duty::kLead && (began >= lease_ || env_.state.saturated(kReservePercent))) return;
  ++stats_.turns;
  answer_bytes_ = 0;
  run_parked();
  run_resumed();
  run_bulk_reads();
  run_queued(began);
  if (tx_) commit();
  replier_.flush();
  Revision have = env_.state.committed().revision();
  for (const Parked& p : parked_) {
    if (p.needed <= have) wake();
  }
  bus::Instant now = env_.ports.clock.now();
  stats_.run_ns += static_cast<uint64_t>((now - began).count());
  events_timer_.reset();
  Which which = choice(now);
  if (!queues_.empty(which)) {
    wake();
  } else if (which == Which::kWithoutEvents && !queues_.empty()) {
    events_timer_ = env_.ports.clock.after(event_share_.wait(now), [this] { wake(); });
  }
}

// What the store has time and room for.
Which Executor::choice(bus::Instant now) const {
  if (duty_ == Duty::kLead && env_.state.saturated()) return Which::kUrgent;
  return event_share_.wait(now) > bus::Duration(0) ? Which::kWithoutEvents : Which::kAll;
}

void Executor::run_queued(bus::Instant began) {
  bus::Instant now = env_.ports.clock.now();
  size_t limit = std::min(options_.turn_requests, overlap_limit(queues_.size(), env_.state));
  for (size_t n = 0; n < limit; ++n) {
    if (n > 0 && now - began >= options_.turn_time) break;
    if (answer_bytes_ > options_.turn_answer_bytes) break;
    if (tx_ && tx_->bytes() > options_.batch_bytes) break;
    std::optional<Incoming> next = queues_.take(choice(now));
    if (!next) break;
    bool more = run(*std::move(next));
    bus::Instant then = std::exchange(now, env_.ports.clock.now());
    queues_.charge(now - then);
    event_share_.note(queues_.took_events(), now - then, now);
    if (!more) break;
  }
}

// ---- requests that wait for a revision ----

void Executor::park(Incoming incoming, Revision needed) {
  if (parked_.size() >= options_.max_parked) {
    return replier_.refuse(incoming.reply_to, incoming.id(),
                           too_busy("too many requests are waiting for a revision"));
  }
  bus::Instant until = env_.ports.clock.now() + options_.revision_wait;
  parked_.push_back({std::move(incoming), needed, until});
  if (!parked_timer_)
    parked_timer_ = env_.ports.clock.after(options_.revision_wait, [this] { wake(); });
}

void Executor::run_parked() {
  if (parked_.empty()) return;
  Revision have = env_.state.committed().revision();
  bus::Instant now = env_.ports.clock.now();
  std::vector<Parked> parked = std::move(parked_);
  parked_.clear();
  parked_timer_.reset();
  bool ended = false;  // this turn accepts no more requests
  for (Parked& p : parked) {
    if (p.needed <= have && !ended) {
      ended = !run(std::move(p.incoming));
    } else if (p.needed <= have) {
      parked_.push_back(std::move(p));
    } else if (p.until <= now) {
      Error late(Code::kTimeout,
                 "Too large resource version: " + std::to_string(p.needed.value()) +
                     ", current: " + std::to_string(have.value()),
                 {{"ResourceVersionTooLarge", "Too large resource version", ""}});
      late.retry_after_seconds = 1;
      replier_.refuse(p.incoming.reply_to, p.incoming.id(), std::move(late));
    } else {
      if (!parked_timer_) parked_timer_ = env_.ports.clock.after(p.until - now, [this] { wake(); });
      parked_.push_back(std::move(p));
    }
  }
}

// ---- one request ----

// The sender's clock may be wrong: the error includes the store's time, and the sender can retry by
// it.
bool Executor::refuse_if_late(const Incoming& incoming) {
  int64_t now_ms = env_.ports.clock.wall_ns() / kMillisecond;
  if (!incoming.is_late(now_ms)) return false;
  ++stats_.late;
  Error error(Code::kTimeout, "the request came after its deadline and was not run");
  replier_.add(incoming.reply_to, {incoming.id(), std::move(error), {}, now_ms});
  return true;
}

// A client repeats an unanswered request with each new leader, so one that ended the process would
// end all members. Only run_operations() changes the batch, and it undoes what fails there.
bool Executor::run(Incoming incoming) {
  std::string to = incoming.reply_to, id = incoming.id();
  bool more = true;
  Status ran = contain([&] { more = run_request(std::move(incoming)); });
  if (ran) return more;
  env_.ports.log.error("request " + id + ": " + ran.error().message);
  replier_.refuse(to, std::move(id), ran.error());
  return true;
}

bool Executor::run_request(Incoming incoming) {
  const wire::Request& request = *incoming.request;
  if (refuse_if_late(incoming) || is_for_another(incoming)) return true;
  Revision needed = needed_revision(request), committed = env_.state.committed().revision();
  // The batch with a jump records a restore. A reader that came before it would take the restored
  // objects for current ones: a controller would see volumes as expired, or resume an old Guard.
  Revision written = (tx_ ? tx_->view() : env_.state.latest()).revision();
  // In a replay, readers are meant to be behind.
  if (written.value() >= committed.value() + bus::kMinJump && !env_.state.committed().past())
    needed = std::max(needed, written);
  bool own = incoming.reply_to.empty();
  if (!own && needed > committed) {
    park(std::move(incoming), needed);
    return true;
  }
  if (auto delegator = guards::delegator_of(incoming.actor, text_of(request.source())))
    return run_delegated(std::move(incoming), *delegator);
  if (has_write(request, env_.ports.kinds)) return run_write(std::move(incoming));
  if (has_connect(request)) {
    run_connects(std::move(incoming));
  } else if (bulk_reads_.hold(&incoming, env_.state.committed())) {
    ++stats_.reads_held;
  } else if (list_reads_.take(&incoming)) {
    ++stats_.reads;
  } else {
    run_read(incoming);
  }
  return true;
}

// Reads run at once, because the rights are lent for this call only.
bool Executor::run_delegated(Incoming incoming, const ObjectKey& delegator) {
  bool writes = has_write(*incoming.request, env_.ports.kinds);
  View view = !writes ? env_.state.committed() : tx_ ? tx_->view() : env_.state.latest();
  auto writer = delegation_of(delegator, env_.roles, view);
  if (!writer) {
    replier_.refuse(incoming.reply_to, incoming.id(), writer.error());
    return true;
  }
  incoming.delegation = *std::move(writer);
  Roles::Loan loan = incoming.delegation->lend_former_rights(env_.roles);
  if (writes) return run_write(std::move(incoming));
  run_read(incoming);
  return true;
}

bool Executor::run_write(Incoming incoming) {
  KUBUS_CHECK(duty_ == Duty::kLead);
  const wire::Request& request = *incoming.request;
  std::string key = key_of(incoming);
  if (repeats_waiting(incoming, key)) return true;
  if (ids_.count(key) != 0) {
    queues_.put_back(std::move(incoming));
    return false;
  }
  ++stats_.writes;
  if (!tx_) tx_.emplace(env_.state.begin());
  ReplyData reply;
  if (const Refusals::Told* told = refusals_.find(key)) {
    ++stats_.repeated;
    reply = recall(incoming, *told);
    record_accesses(env_, incoming, tx_->next_revision(), &reply);
  } else if (auto past = env_.state.remembered(incoming.actor, incoming.id())) {
    ++stats_.repeated;
    reply = recall(incoming, *past);
    record_accesses(env_, incoming, tx_->next_revision(), &reply);
  } else if (Status s = check_fence(request); !s) {
    ++stats_.fenced;
    reply = {incoming.id(), s.error(), {}};
  } else {
    std::optional<ReplyData> done = run_or_wait(&incoming, key);
    if (!done) return true;
    reply = *std::move(done);
    ids_.insert(key);
    if (!request.dry_run() && refusals_.note(key, reply, env_.ports.clock.now()))
      turn_.refused.push_back(key);
  }
  answer_bytes_ += reply.bytes();
  turn_.answers.push_back({std::move(incoming.reply_to), std::move(reply)});
  return true;
}

void Executor::run_read(const Incoming& incoming) {
  ++stats_.reads;
  ReplyData reply = run_operations(incoming).value();
  answer_bytes_ += reply.bytes();
  answer(incoming.reply_to, std::move(reply));
}

void Executor::run_bulk_reads() {
  while (answer_bytes_ <= options_.turn_answer_bytes) {
    auto next = bulk_reads_.take(env_.state.committed().revision());
    if (!next) break;
    run_read(*next);
  }
}

void Executor::run_connects(Incoming incoming) {
  std::string key = key_of(incoming);
  if (repeats_waiting(incoming, key)) return;
  std::optional<ReplyData> reply = run_or_wait(&incoming, key);
  if (!reply) return;
  ++stats_.reads;
  answer(incoming.reply_to, *std::move(reply));
}

// Sends the reply, and the message to the node for each ticket in it.
void Executor::answer(const std::string& to, ReplyData reply) {
  for (const OutcomeData& o : reply.outcomes) {
    if (!o.command) continue;
    env_.ports.bus.publish(subjects_.node_command(NodeName(o.command->node), o.command->operation),
                           o.command->bytes.view());
  }
  replier_.add(to, std::move(reply));
}

// Rebuilds the reply of an earlier run from its revisions and the objects as they were then. Other
// writers may have changed the objects since.
ReplyData Executor::recall(const Incoming& incoming, const PastRequest& past) {
  ReplyData reply{incoming.id(), {}, {}};
  size_t operations = incoming.request->operations()->size();
  size_t room = env_.ports.bus.max_payload();
  bool each = past.revisions.size() == operations;
  for (size_t i = 0; i < operations; ++i) {
    OutcomeData out;
    out.repeated = true;
    if (!past.revisions.empty()) {
      Revision last =
          operations == 1 && incoming.request->operations()->Get(0)->verb() == wire::Verb::Create
              ? past.revisions.front()
              : past.revisions.back();
      out.revision = each ? past.revisions[i] : last;
      const auto* op = incoming.request->operations()->Get(static_cast<flatbuffers::uoffset_t>(i));
      if (each || operations == 1) show_again(incoming, *op, &room, &out);
    }
    reply.outcomes.push_back(std::move(out));
  }
  return reply;
}

ReplyData Executor::recall(const Incoming& incoming, const Refusals::Told& told) {
  ReplyData reply{incoming.id(), {}, told};
  reply.outcomes.resize(incoming.request->operations()->size());
  size_t room = env_.ports.bus.max_payload();
  for (size_t i = 0; i < std::min(told.size(), reply.outcomes.size()); ++i) {
    const auto* op = incoming.request->operations()->Get(static_cast<flatbuffers::uoffset_t>(i));
    if (!told[i].failure && told[i].revision) show_again(incoming, *op, &room, &reply.outcomes[i]);
  }
  return reply;
}

// A repetition shares only its id with the first request, so its operation is checked like a new
// one.
void Executor::show_again(const Incoming& incoming, const wire::Operation& op, size_t* room,
                          OutcomeData* out) {
  out->created = op.verb() == wire::Verb::Create;
  View view = env_.state.latest();
  Payload record = view.event(out->revision);
  if (record.empty()) return;
  const auto& event = *flatbuffers::GetRoot<wire::Event>(record.data());
  Origin origin = origin_of(incoming);
  bool own = text_of(event.actor()) == origin.actor && text_of(event.user()) == origin.user &&
             text_of(event.request_id()) == origin.request_id;
  out->gone = own && event.type() == wire::EventType::Deleted;
  auto kind = kind_of(op, env_.ports.kinds);
  if (!kind || *kind == nullptr || !op.return_object() || out->gone || *room == 0) return;
  Caller caller = caller_of(incoming);
  Scope s{env_, &*tx_, caller, origin, op, *kind, false, {}, out};
  s.ns = text_of(op.namespace_());
  s.name = text_of(op.name());
  s.subresource = text_of(op.subresource());
  bool whole = s.subresource.empty() || s.subresource == "status";
  if (!whole || is_hidden_from(caller.actor, *s.kind) || !check_form(s)) return;
  if (hides_manifests(*s.kind, op.verb()) || !is_result_of(s, event, own) || !authorize(s)) return;
  auto stored = view.find_at(*s.kind, s.ns, text_of(event.name()), out->revision);
  if (!stored) return;
  *room -= std::min(*room, stored->bytes.size());
  if (*room > 0) out->object = std::move(stored->bytes);
}

// Rejects writes of a leader whose lease has moved on to another epoch.
Status Executor::check_fence(const wire::Request& request) {
  std::string_view name = text_of(request.lease());
  if (name.empty()) return {};
  static const schema::KindInfo& kLeases = schema::builtin_kind("coordination.k8s.io", "leases");
  auto fenced = [&](const std::string& why) {
    return Error(Code::kConflict,
                 "the writer no longer leads by lease \"" + std::string(name) + "\": " + why);
  };
  if (name.size() > kMaxName) return fenced("there is no such lease");
  Stored lease = tx_->view().find(kLeases, "kube-system", name);
  if (!lease) return fenced("there is no such lease");
  const auto* spec = lease.object(kLeases).as<coordination::v1::Lease>()->spec();
  int64_t epoch = spec == nullptr ? 0 : spec->lease_transitions().value_or(0);
  if (epoch < 0 || request.epoch() >= static_cast<uint64_t>(epoch)) return {};
  return fenced("it is at epoch " + std::to_string(epoch) + ", the writer at " +
                std::to_string(request.epoch()));
}

std::optional<ReplyData> Executor::run_operations(const Incoming& incoming) {
  const wire::Request& request = *incoming.request;
  ReplyData reply{incoming.id(), {}, {}};
  RollbackPoint begin(env_, tx_ ? &*tx_ : nullptr);
  bool waits = false;
  if (Status ran = contain([&] { waits = run_each(incoming, &reply); }); !ran) {
    begin.roll_back();
    env_.ports.log.error("request " + reply.id + " of " + incoming.actor + ": " +
                         ran.error().message);
    return ReplyData{incoming.id(), ran.error(), {}};
  }
  if (waits || request.dry_run() || (request.atomic() && reply.outcomes.back().failure))
    begin.roll_back();
  if (waits) return std::nullopt;
  record_accesses(env_, incoming, env_.request_start, &reply);
  return reply;
}

bool Executor::run_each(const Incoming& incoming, ReplyData* reply) {
  const wire::Request& request = *incoming.request;
  Origin origin = origin_of(incoming);
  size_t room = env_.ports.bus.max_payload();
  side_work_.begin(incoming);
  if (tx_) env_.request_start = tx_->next_revision();
  bool waits = false;
  const wire::Operation* awaited_home = nullptr;
  for (const wire::Operation* op : *request.operations()) {
    // Admission would review the others with their namespace's old labels, or an old schema.
    if (awaited_home != nullptr && text_of(op->resource()) != text_of(awaited_home->resource()))
      break;
    if (incoming.reviews) incoming.reviews->begin_operation(reply->outcomes.size());
    OutcomeData& out = reply->outcomes.emplace_back();
    RollbackPoint here(env_, tx_ ? &*tx_ : nullptr);
    set_cause(op->cause() != nullptr ? op->cause() : request.cause(), &origin);
    bool writes = wire::is_write(op->verb());
    Step step = writes || room > 0 ? run_operation(incoming, *op, origin, &out) : reply_is_full();
    if (step && request.operations()->size() > 1) step = take_room(writes, &room, &out);
    waits |= step.wait() == Wait::kReview || step.wait() == Wait::kWorker;
    waits |= incoming.reviews && incoming.reviews->has_questions();
    if (step) continue;
    here.roll_back();
    if (waits && request.atomic() && (is_on_definition(*op) || is_on_namespace(*op)))
      awaited_home = op;
    if (waits) continue;  // the rest of this run only collects jobs and questions
    if (const Error* why = step.refusal()) {
      ++stats_.refused;
      if (env_.audit != nullptr)
        note_refusal(*env_.audit, incoming, *op, *why, env_.ports, out.audit_text);
      out = refused(*op, std::move(out), *why);
    } else {
      out = conversion_needed(std::move(out));
    }
    if (request.atomic()) {
      undo_all(request, reply->outcomes.size() - 1, reply);
      break;
    }
  }
  return waits;
}

// Reverts all operations, because one of an atomic request failed.
void Executor::undo_all(const wire::Request& request, size_t failed, ReplyData* reply) {
  Error why = *reply->outcomes[failed].failure;
  why.message =
      phrase::kOperation + std::to_string(failed) + phrase::kOperationFailed + why.message;
  reply->outcomes.resize(request.operations()->size());
  for (size_t i = 0; i < reply->outcomes.size(); ++i) {
    if (i == failed) continue;
    reply->outcomes[i] = OutcomeData();
    reply->outcomes[i].failure = why;
    // The error can quote what an earlier patch has copied.
    if (i < failed && patches_secret(*request.operations()->Get(static_cast<uint32_t>(i))))
      reply->outcomes[i].revision = Revision(env_.request_start.value() - 1);
  }
}

Step Executor::run_operation(const Incoming& incoming, const wire::Operation& op,
                             const Origin& origin, OutcomeData* out) {
  // On the heap: every thread of the process touches a whole array in thread-local storage.
  static thread_local const auto scratch = std::make_unique<unsigned char[]>(kScratchBytes);
  const wire::Request& request = *incoming.request;
  auto kind = kind_of(op, kinds_for_operation(env_, tx_ ? &*tx_ : nullptr, request, op));
  if (!kind) return kind.error();
  json::monotonic_resource memory(scratch.get(), kScratchBytes);
  const Delegation* delegation = incoming.delegation.get();
  const bool is_own = delegation != nullptr && delegation->is_own(*kind, op);
  Caller caller = is_own ? Caller{incoming.actor} : caller_of(incoming);
  // A report is no part of the writer's command. That of a Guard has always had its writer's name.
  std::optional<Origin> report;
  if (is_own && !delegation->is_guard())
    report = Origin{.actor = incoming.actor, .request_id = origin.request_id};
  // Reads don't see the open batch: their replies leave before it is durable.
  Transaction* tx = tx_ && has_write(request, env_.ports.kinds) ? &*tx_ : nullptr;
  Scope s{env_, tx, caller, report ? *report : origin, op, *kind, request.dry_run(), &memory, out};
  s.ns = text_of(op.namespace_());
  s.name = text_of(op.name());
  s.subresource = text_of(op.subresource());
  s.same_numbers = s.admission = incoming.reviews.get();
  if (request.atomic()) s.atomic = &request;
  if (Status st = check_form(s); !st) return st;
  // A Guard follows the changes that it guards, and these may have locked their writer out.
  Roles::Loan loan;
  if (tx != nullptr && !is_own && schema::same_kind(s.kind, &guards::kind()))
    loan =
        lend_rights_before(env_.roles, origin.user, s.ns, env_.request_start, s.view().revision());
  if (Status st = authorize(s); !st) return st;
  if (Status st = delegation != nullptr ? authorize_delegated(s, *delegation) : Status(); !st)
    return st;
  if (changes_state(op, env_.ports.kinds) && env_.state.room() != Room::kOk) {
    if (!may_use_last_room(s) || env_.state.room() == Room::kNone)
      return Error(Code::kUnavailable, env_.state.room_reason());
  }
  Step step = run_verb(s);
  // A read shows nothing that could still be lost.
  KUBUS_CHECK(!step || tx != nullptr || out->revision <= env_.state.unpinned().revision());
  return step;
}

// ---- the batch ----

void Executor::commit() {
  ++stats_.batches;
  bulk_reads_.note_writes(turn_.answers.size());
  auto turn = std::make_shared<Turn>(std::exchange(turn_, {}));
  bool shares = !turn->refused.empty() && env_.state.is_replicated();
  ids_.clear();
  write_quota_status(env_, *tx_);
  turn->seen = env_.state.latest().revision();
  note_upgraded_members(env_, *tx_);
  replier_.set_request_version(members_request_version(env_));
  env_.allocator.keep();
  Transaction tx = *std::move(tx_);
  tx_.reset();
  static metrics::Histogram& duration =
      metrics::durations("kubus_store_commit_duration_seconds", "Time until a batch is durable.");
  bus::Instant began = env_.ports.clock.now();
  auto done = [this, turn, began](Result<Committed> committed) {
    metrics::observe(duration, env_.ports.clock.now() - began);
    on_committed(std::move(committed), turn.get());
  };
  env_.state.commit(std::move(tx), done, shares ? refusals_.encode(turn->refused) : Buffer());
  env_.lookups.on_closed();
}

void Executor::on_committed(Result<Committed> committed, Turn* turn) {
  if (!committed) {
    ++stats_.lost_batches;
    for (const std::string& key : turn->refused) refusals_.forget(key);
    if (duty_ != Duty::kLead) return;  // the next leader knows whether it happened
    env_.ports.log.error("a batch was lost: " + committed.error().message);
    env_.allocator.rebuild(env_.state.latest());
    env_.lookups.clear();
    admission_.invalidate();
    for (Answer& a : turn->answers) {
      replier_.refuse(a.to, std::move(a.reply.id),
                      Error(Code::kUnavailable, committed.error().message));
    }
    return replier_.flush();
  }
  for (const Published& p : committed->events) {
    if (configures_admission(*p.kind)) admission_.invalidate();
  }
  // Acknowledged means durable. Without an answer, clients repeat their requests.
  if (!KUBUS_HOLDS(env_.ports.log, turn->seen <= env_.state.unpinned().revision()))
    turn->answers.clear();
  // Replies first: writers wait for them.
  for (Answer& a : turn->answers) answer(a.to, std::move(a.reply));
  replier_.flush();
  publish(*committed);
  list_reads_.on_committed(*committed);
  if (on_published_) on_published_(*committed);
  // The loop sends the replies: a turn that is already due moves behind that.
  if (std::exchange(awake_, false) || !parked_.empty()) wake();
}

void Executor::publish(const Committed& committed) {
  for (const Published& p : committed.events) {
    Sent sent = publish_change(env_.ports.bus, subjects_, p);
    stats_.events += sent.taken;
    stats_.unpublished += sent.refused;
  }
}

}  // namespace kubus::store
