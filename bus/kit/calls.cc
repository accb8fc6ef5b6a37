#include "bus/kit/calls.h"

#include <algorithm>

#include "bus/actors.h"
#include "bus/kit/patch_forms.h"
#include "bus/kit/request_group.h"
#include "bus/member_subjects.h"
#include "bus/metrics/metrics.h"
#include "schemas/bus/admission_causes.h"
#include "schemas/bus/verbs.h"
#include "schemas/lib/base/backoff.h"
#include "schemas/lib/base/error_codes.h"
#include "schemas/lib/base/strings.h"

namespace kubus::kit {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr bus::Duration kRepeatAfter = seconds(2);
constexpr bus::Duration kMaxExtension = seconds(50);  // of a deadline, while webhooks are called
constexpr bus::Duration kFirstBackoff = milliseconds(50), kMaxCallBackoff = milliseconds(3200);
constexpr bus::Duration kSpreadAfterReconnect = milliseconds(100);
// Tables can be several times as large as their JSON, and must still fit into a message.
constexpr size_t kMaxConvertedBytes = size_t{256} << 10;

Error error_of(const wire::Failure& failure) {
  Error error;
  if (failure.reason()) error.code = code_of_reason(failure.reason()->string_view());
  if (failure.message()) error.message = failure.message()->str();
  if (failure.causes()) {
    for (const wire::ErrorCause* c : *failure.causes()) {
      auto text = [](const flatbuffers::String* s) { return s ? s->str() : std::string(); };
      error.causes.push_back({text(c->reason()), text(c->message()), text(c->field())});
    }
  }
  if (auto after = failure.retry_after_seconds()) error.retry_after_seconds = *after;
  return error;
}

// Large enough for most requests to be built without a second allocation.
size_t size_guess(const wire::RequestT& request) {
  constexpr size_t kEnvelope = 512, kOperation = 256;
  size_t bytes = kEnvelope;
  for (const auto& op : request.operations)
    bytes += kOperation + op->object.size() + op->patch.size();
  return bytes;
}

flatbuffers::DetachedBuffer packed_request(const wire::RequestT& request) {
  flatbuffers::FlatBufferBuilder builder(size_guess(request));
  builder.Finish(wire::CreateRequest(builder, &request));
  return builder.Release();
}

// Counts a request by the status of its first operation.
void measure_request(const Result<Answer>& result, bus::Duration took) {
  auto with_code = [](int code) {
    return &metrics::counter("rest_client_requests_total", "Requests to the store.",
                             {{"code", std::to_string(code)}});
  };
  static metrics::Counter* const succeeded = with_code(200);
  static metrics::Histogram& duration =
      metrics::durations("rest_client_request_duration_seconds", "Time until the store's answer.");
  Status status = result ? status_of(result->outcome()) : result.error();
  (status ? succeeded : with_code(http_status(status.error().code)))->Increment();
  metrics::observe(duration, took);
}

bool unavailable(const wire::Reply& reply) {
  const wire::Failure* f = reply.failure();
  return f && f->reason() && code_of_reason(f->reason()->string_view()) == Code::kUnavailable;
}

}  // namespace

Status status_of(const wire::Outcome& outcome) {
  if (!outcome.failure()) return {};
  return error_of(*outcome.failure());
}

Calls::Calls(bus::Ports ports, const ClientOptions& options, const bus::Subjects& subjects)
    : ports_(ports),
      options_(options),
      subjects_(subjects),
      reply_to_(subjects.reply(options.actor, ports.random.uuid())),
      is_component_(bus::find_actor(options.actor.value()) != nullptr &&
                    !bus::is_person(options.actor.value())) {
  replies_ = ports_.bus.subscribe(bus::Pattern::given(reply_to_.str()),
                                  [this](bus::Message m) { on_message(m); });
  states_ = ports_.bus.watch_state([this](bus::BusState s) { on_state(s); });
  leaders_ = ports_.bus.subscribe(bus::Pattern::given(bus::new_leader(subjects).str()),
                                  [this](const bus::Message&) { repeat_all(ports_.clock.now()); });
}

void Calls::call(wire::RequestT request, Done done) {
  if (request.operations.empty()) {
    return fail_soon({Code::kBadRequest, "the request has no operations"}, std::move(done));
  }
  if (request.id.empty() || request.id.back() == kGroupSeparator)
    request.id += ports_.random.uuid();
  if (pending_.count(request.id)) {
    return fail_soon({Code::kConflict, "a request with this id is outstanding"}, std::move(done));
  }
  // The store reports only deadlines that are too early, so a corrected clock would go unnoticed.
  if (skew_ms_ != 0 && ports_.clock.now() - skew_learnt_ > std::chrono::minutes(1)) skew_ms_ = 0;
  int64_t now_ms = wall_ms();
  if (request.deadline_ms == 0) request.deadline_ms = now_ms + options_.timeout / milliseconds(1);
  bus::Duration left = milliseconds(std::max<int64_t>(0, request.deadline_ms - now_ms));

  const wire::OperationT& op = *request.operations.front();
  const wire::LaneT* lane = op.lane.get();
  Pending pending{
      .serial = next_serial_++,
      .operations = request.operations.size(),
      .deadline = ports_.clock.now() + left,
      .subject = subjects_.api(options_.actor, wire::info(op.verb).name,
                               op.group.empty() && lane ? lane->group : op.group,
                               op.resource.empty() && lane ? lane->resource : op.resource),
      .done = std::move(done)};
  if (store_takes_tables_ && is_component_ && !request.on_behalf_of &&
      size_guess(request) <= kMaxConvertedBytes)
    use_table_patches(ports_.kinds, &request);
  pending.had_tables = request.version == wire::kTablesVersion;
  pending.bytes = packed_request(request);
  if (pending.bytes.size() > ports_.bus.max_payload()) {
    return fail_soon({Code::kTooLarge, "the request has " + std::to_string(pending.bytes.size()) +
                                           " bytes; a message carries at most " +
                                           std::to_string(ports_.bus.max_payload())},
                     std::move(pending.done));
  }
  auto at = pending_.emplace(std::move(request.id), std::move(pending)).first;
  send(at->second);
  schedule(at->first, at->second, in_about(repeat_after()));
}

// A busy store must not get its requests twice, but a lost message must be repeated in time.
bus::Duration Calls::repeat_after() const {
  constexpr int kAnswers = 4;
  bus::Duration most = std::max<bus::Duration>(kRepeatAfter, options_.timeout / 2);
  return std::clamp(stats_.answer_time * kAnswers, kRepeatAfter, most);
}

// A rejected publish is not an error: the next retry or the reconnect sends the request.
void Calls::send(Pending& pending) {
  ++(pending.attempts++ == 0 ? stats_.sent : stats_.repeated);
  pending.sent = ports_.clock.now();
  ports_.bus.publish(pending.subject, {pending.bytes.data(), pending.bytes.size()}, &reply_to_);
}

// Replaces an earlier schedule of the request.
void Calls::schedule(const std::string& id, Pending& pending, bus::Instant at) {
  pending.due = std::min(at, pending.deadline);
  due_.push({pending.due, pending.serial, id});
  if (!timer_ || pending.due < armed_) arm();
}

// Most requests have their answer long before they are due: their entries don't wake anybody.
bool Calls::is_over(const Due& due) const {
  auto at = pending_.find(due.id);
  return at == pending_.end() || at->second.serial != due.serial || at->second.due != due.at;
}

void Calls::arm() {
  timer_.reset();
  while (!due_.empty() && is_over(due_.top())) due_.pop();
  if (due_.empty()) {
    due_ = {};  // frees the memory of a burst
    return;
  }
  armed_ = due_.top().at;
  timer_ = ports_.clock.after(std::max(bus::Duration(0), armed_ - ports_.clock.now()),
                              [this] { on_timeout(); });
}

void Calls::on_timeout() {
  Lifetime::Watch watch = lifetime_.watch();
  bus::Instant now = ports_.clock.now();
  while (!due_.empty() && due_.top().at <= now) {
    Due due = due_.top();
    due_.pop();
    if (is_over(due)) continue;
    auto at = pending_.find(due.id);
    if (at->second.deadline <= now) {
      ++stats_.timeouts;
      std::string why = at->second.unavailable.empty() ? "" : ": " + at->second.unavailable;
      finish(at,
             Error(Code::kTimeout, "no answer before the deadline; the outcome is unknown" + why));
      if (watch.ended()) return;
      continue;
    }
    send(at->second);
    schedule(due.id, at->second, in_about(repeat_after()));
  }
  arm();
}

// Requests that were under way when the connection broke may be lost: sends all of them again, in
// order. All clients reconnect at once, so each waits for a short random time, except
// at its first connection.
void Calls::on_state(bus::BusState state) {
  if (state != bus::BusState::kConnected) return;
  auto spread = static_cast<uint64_t>(kSpreadAfterReconnect.count());
  bool waits = std::exchange(was_connected_, true) && !pending_.empty();
  repeat_all(ports_.clock.now() + bus::Duration(waits ? ports_.random.below(spread) : 0));
}

void Calls::repeat_all(bus::Instant at) {
  for (auto& [id, pending] : pending_) schedule(id, pending, at);
}

void Calls::on_message(const bus::Message& message) {
  flatbuffers::Verifier verifier(message.payload.data(), message.payload.size());
  if (message.payload.empty() || !verifier.VerifyBuffer<wire::Replies>(nullptr)) {
    ++stats_.hostile;
    return;
  }
  const auto* all = flatbuffers::GetRoot<wire::Replies>(message.payload.data());
  store_takes_tables_ = all->request_version() >= wire::kTablesVersion;
  const auto* replies = all->replies();
  if (!replies) return;
  Lifetime::Watch watch = lifetime_.watch();
  for (const wire::Reply* reply : *replies) {
    on_reply(*reply, message.payload);
    if (watch.ended()) return;
  }
}

void Calls::on_reply(const wire::Reply& reply, const Payload& payload) {
  auto at = reply.id() ? pending_.find(reply.id()->str()) : pending_.end();
  if (at == pending_.end()) {
    ++stats_.unknown;
    return;
  }
  if (unavailable(reply)) {
    Error why = error_of(*reply.failure());
    at->second.unavailable = why.message;
    if (!why.causes.empty() && why.causes[0].reason == wire::kAdmissionPending)
      extend_deadline(at->second);
    bus::Duration delay = backoff_delay(kFirstBackoff, kMaxCallBackoff, at->second.attempts);
    schedule(at->first, at->second, in_about(delay));
    return;
  }
  if (at->second.had_tables && reply.failure() &&
      text_of(reply.failure()->message()) == wire::kTablesRefusal)
    return repeat_as_text(at);
  if (reply.time_ms() != 0 && correct_deadline(at->second, reply.time_ms()))
    return schedule(at->first, at->second, ports_.clock.now());
  ++stats_.answered;
  if (reply.failure()) return finish(at, error_of(*reply.failure()));
  if (!reply.outcomes() || reply.outcomes()->size() < at->second.operations) {
    ++stats_.hostile;
    return finish(at, Error(Code::kInternal, "the answer lacks an outcome"));
  }
  finish(at, Answer(payload, &reply));
}

// The store rejected the request as late although its deadline has not passed here: one of the
// clocks is wrong. For a minute, deadlines follow the store's clock.
bool Calls::correct_deadline(Pending& pending, int64_t store_ms) {
  int64_t left_ms = (pending.deadline - ports_.clock.now()) / milliseconds(1);
  if (left_ms <= 0 || std::exchange(pending.told_time, true)) return false;
  skew_ms_ += store_ms - wall_ms();
  skew_learnt_ = ports_.clock.now();
  auto* request = flatbuffers::GetMutableRoot<flatbuffers::Table>(pending.bytes.data());
  return request->SetField<int64_t>(wire::Request::VT_DEADLINE_MS, store_ms + left_ms, 0);
}

// A store of 0.3.0 has taken over, as after a rollback. It has executed nothing of the request.
void Calls::repeat_as_text(Map::iterator at) {
  Pending& pending = at->second;
  const auto* sent = flatbuffers::GetRoot<wire::Request>(pending.bytes.data());
  pending.bytes = packed_request(with_text_patches(ports_.kinds, *sent));
  schedule(at->first, pending, ports_.clock.now());
}

// The store reported that the request waits for a webhook. The next repetition carries the new
// deadline.
void Calls::extend_deadline(Pending& pending) {
  bus::Duration more = std::min(ports_.clock.now() + options_.timeout - pending.deadline,
                                kMaxExtension - pending.extended);
  if (more < milliseconds(1)) return;
  auto* request = flatbuffers::GetMutableRoot<flatbuffers::Table>(pending.bytes.data());
  int64_t before = request->GetField<int64_t>(wire::Request::VT_DEADLINE_MS, 0);
  request->SetField<int64_t>(wire::Request::VT_DEADLINE_MS, before + more / milliseconds(1), 0);
  pending.deadline = pending.deadline + more;
  pending.extended += more;
}

void Calls::finish(Map::iterator at, Result<Answer> result) {
  constexpr int kRemembered = 8;
  // From the last repetition on: the messages before it may have been lost.
  bus::Duration took = ports_.clock.now() - at->second.sent;
  stats_.answer_time = std::max(took, stats_.answer_time * (kRemembered - 1) / kRemembered);
  measure_request(result, took);
  Done done = std::move(at->second.done);
  pending_.erase(at);
  done(std::move(result));
}

void Calls::fail_soon(Error error, Done done) {
  failed_.emplace_back(std::move(error), std::move(done));
  failed_timer_ = ports_.clock.after(bus::Duration(0), [this] {
    Lifetime::Watch watch = lifetime_.watch();
    auto failed = std::move(failed_);
    failed_.clear();
    for (auto& [error, done] : failed) {
      done(std::move(error));
      if (watch.ended()) return;
    }
  });
}

// Returns a random time between 3/4 and 5/4 of `delay` from now.
bus::Instant Calls::in_about(bus::Duration delay) {
  auto half = static_cast<uint64_t>(delay.count() / 2);
  return ports_.clock.now() + delay * 3 / 4 + bus::Duration(half ? ports_.random.below(half) : 0);
}

}  // namespace kubus::kit
