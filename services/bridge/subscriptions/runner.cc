#include "services/bridge/subscriptions/runner.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "bus/kit/requests.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/bridge/sinks/rights_check.h"
#include "services/common/kinds/subscriptions/filter.h"
#include "services/history/inquiry/people.h"

namespace kubus::bridge {
namespace {

namespace json = boost::json;

constexpr bus::Duration kRetryStore = std::chrono::seconds(5);
constexpr bus::Duration kCheckForExpiry = std::chrono::seconds(30);
constexpr bus::Duration kReportProgress = std::chrono::seconds(1);
// Each status is a revision, so the pause between two reports of mere progress grows with the
// number of Subscriptions, up to this. A restart repeats the deliveries of that pause.
constexpr bus::Duration kMaxProgressPause = std::chrono::minutes(1);
// Keeps the position of a quiet Subscription ahead of compaction.
constexpr bus::Duration kCatchUpEvery = std::chrono::minutes(15);
constexpr size_t kAllQueuesBytes = 32 << 20, kMinQueueBytes = 128 << 10, kMaxQueueBytes = 8 << 20;

json::object table_of(const Object& object, std::string_view field) {
  json::value part = codec::part_to_value(object.kind(), object.bytes(), field);
  return part.is_object() ? std::move(part.get_object()) : json::object();
}

bool is_by(std::string_view by, const kit::EventView& event) {
  if (by.empty()) return true;
  if (by == "people") return inquiry::by_person(event);
  return inquiry::author_of(event) ==
         (by == "programs" ? inquiry::Author::kProgram : inquiry::Author::kSystem);
}

// Delivering the statuses of Subscriptions or renewals of Leases would never end.
bool is_wanted(const subscriptions::Filter& filter, const kit::EventView& event) {
  return text_of(event->actor()) != subscriptions::kActor &&
         inquiry::routine_of(event) != inquiry::Routine::kLeaseRenewal && is_by(filter.by, event) &&
         filter.matches_rest(event);
}

// The text after an HTTP status can differ at each retry, as with a request id. Reporting each
// would keep the cluster from rest.
bool is_same_answer(std::string_view a, std::string_view b) {
  size_t answer = a.find(phrase::kTargetAnswers);
  return answer != a.npos && a.substr(0, a.find(':', answer)) == b.substr(0, b.find(':', answer));
}

json::array ready_condition(const json::object& before, std::string_view state,
                            const std::string& error, const std::string& now) {
  const char* ready = state == "Active" ? "True" : "False";
  std::string_view since = now;
  for (const json::value& old : array_in(before, "conditions")) {
    if (text_in(old, "status") == ready) since = text_in(old, "lastTransitionTime");
  }
  json::array out;
  out.push_back(json::object{{"type", "Ready"},
                             {"status", ready},
                             {"reason", state},
                             {"message", error},
                             {"lastTransitionTime", since}});
  return out;
}

json::object without_progress(json::object status) {
  for (const char* field : {"position", "lag", "lastDeliveryTime", "lastErrorTime"})
    status.erase(field);
  if (!object_in(status, "memory").empty()) make_object(status, "memory").erase("forwarded");
  return status;
}

std::vector<uint16_t> numbers_of(const subscriptions::Filter& filter) {
  std::vector<uint16_t> out;
  for (const schema::KindInfo* kind : filter.events.kinds) out.push_back(kind->number);
  return out;
}

}  // namespace

// Passes a delivery to the target after a check of the rights; a large one when it has its turn.
class Runner::Gate final : public Sink {
 public:
  Gate(Runner& runner, std::unique_ptr<TargetSink> sink)
      : runner_(runner), sink_(std::move(sink)) {}

  std::optional<std::string> encode(const kit::EventView& event,
                                    std::string_view source) const override {
    runner_.report_within(kReportProgress);  // the lag grows
    return sink_->encode(event, source);
  }
  void deliver(Items items, Done done) override {
    size_t bytes = 0;
    for (const auto& item : items) bytes += item->text.size();
    auto ended = [this, done = std::move(done)](const Delivery& delivery) {
      turn_.reset();
      failing_ = !delivery.problem;
      done(delivery);
    };
    if (!Turns::is_large(bytes)) return check_and_deliver(std::move(items), ended);
    Turns& turns = failing_ ? runner_.shared_.retries : runner_.shared_.first_attempts;
    turn_ = turns.wait(
        bytes, [this, items = std::move(items), ended] { check_and_deliver(items, ended); });
  }
  size_t most_items() const override { return sink_->most_items(); }
  size_t most_event_bytes() const override { return sink_->most_event_bytes(); }
  std::optional<Revision> first_held() const override { return sink_->first_held(); }
  std::string target() const override { return sink_->target(); }

 private:
  void check_and_deliver(Items items, Done done) {
    runner_.check(lifetime_.bind(
        [this, items = std::move(items), done = std::move(done)](const Status& allowed) {
          if (!allowed) return done({.taken = 0, .problem = allowed, .not_before = {}});
          sink_->deliver(items, [&runner = runner_, done](const Delivery& delivery) {
            if (delivery.taken > 0) runner.position_due_ = true;
            if (delivery.sent && (delivery.taken > 0 || delivery.problem)) {
              runner.delivered_at_ = runner.shared_.ports.clock.wall_seconds();
              runner.position_due_ = true;
              runner.sample_failure_.clear();
              runner.earlier_failure_.clear();
            }
            if (!delivery.skipped.empty()) runner.failure_ = delivery.skipped;
            if (!delivery.problem) runner.failure_ = delivery.problem.error().message;
            // A successor would repeat a message to people until the status has it.
            const bool is_urgent =
                delivery.sent && delivery.problem && runner.status_.contains("memory");
            runner.report_within(is_urgent ? bus::Duration() : kReportProgress);
            done(delivery);
          });
        }));
  }

  Runner& runner_;
  std::unique_ptr<TargetSink> sink_;
  std::unique_ptr<Turns::Turn> turn_;
  bool failing_ = false;
  Lifetime lifetime_;
};

Runner::Runner(Shared& shared, Object subscription)
    : shared_(shared), object_(std::move(subscription)), status_(table_of(object_, "status")) {
  position_ = Revision(static_cast<uint64_t>(number_in(status_, "position")));
  if (!position_ && object_.field("spec.since").value_or("").empty())
    position_ = object_.revision();
  test_ = object_in(status_, "test");
  if (number_in(status_, "observedGeneration") == object_.generation())
    memory_ = object_in(status_, "memory");
  status_.erase("writer");
  check({});
  catch_up_later();
}

void Runner::update(Object subscription) {
  bool new_spec = subscription.generation() != object_.generation();
  bool new_annotation = std::ranges::any_of(
      std::array{subscriptions::kTestAnnotation, subscriptions::kAdoptAnnotation},
      [&](std::string_view key) {
        return subscription.annotation(key) != object_.annotation(key);
      });
  object_ = std::move(subscription);
  if (new_spec) {
    stop_route();
    // Another filter may hide the events that its incidents wait for.
    memory_.clear();
  }
  if (new_spec || new_annotation) check({});
}

// ---- the route ----

Result<std::optional<Revision>> Runner::read(const std::string&) {
  return std::optional(position_);
}

// The position is saved with the status, at its pace.
void Runner::keep(const std::string&, Revision, std::function<void(Status)> done) {
  done({});
}

void Runner::check(std::function<void(Status)> done) {
  shared_.client.call(rights_request(object_),
                      lifetime_.bind([this, generation = object_.generation(),
                                      done = std::move(done)](Result<kit::Answer> answer) {
                        if (answer && generation != object_.generation())
                          answer = Error(Code::kConflict, "the Subscription has changed");
                        Status allowed = answer ? on_checked(*answer) : Status(answer.error());
                        check_later(allowed);
                        if (allowed) run_test();
                        if (done) done(allowed);
                      }));
}

Status Runner::on_checked(const kit::Answer& answer) {
  auto data = secret_if_permitted(object_, answer);
  if (!data && data.error().code == Code::kForbidden) return block("Forbidden", data.error());
  if (!data && data.error().code == Code::kInvalid) return block("Invalid", data.error());
  if (!data) return data.error();
  if (route_ && *data == secret_) return {};
  Status started = start_route(*std::move(data));
  return started ? started : block("Invalid", started.error());
}

void Runner::on_kinds_changed() {
  validation::FieldErrors ignored;
  auto now = numbers_of(subscriptions::parse_filter(table_of(object_, "spec"), object_.ns(),
                                                    shared_.ports.kinds, &ignored));
  if (std::exchange(kinds_, now) == now) return;
  stop_route();
  check({});
}

// Changes of rights and Secrets arrive as events. This timer is for what has none.
void Runner::check_later(const Status& result) {
  bus::Duration delay = kCatchUpEvery;
  // The store marks the writers that can expire. A machine may get the library that it lacks.
  if (object_.field("status.writer.uid").value_or("").ends_with("/limited") ||
      blocked_ == "Invalid")
    delay = kCheckForExpiry;
  if (!result && result.error().code != Code::kForbidden && result.error().code != Code::kInvalid &&
      result.error().code != Code::kNotFound)
    delay = kRetryStore;
  check_timer_ = shared_.ports.clock.after(delay, [this] { check({}); });
}

void Runner::vouch(std::function<void(Status)> done) {
  check([this, done = std::move(done)](const Status& allowed) {
    if (!allowed) return done(allowed);
    if (!shared_.can_alert())
      return done(Error(Code::kUnavailable, "no Subscription to the cluster's Problems delivers"));
    if (!shared_.pulse) shared_.pulse.emplace(shared_.ports, shared_.client);
    shared_.pulse->send(shared_.fence, done);
  });
}

void Runner::add_alerting(const json::object& spec, const subscriptions::Filter& filter,
                          TargetContext* context) {
  context->severity = severity_named(text_in(spec, "severity"));
  context->groups = flag_in(spec, "group") && filter.has_whole_problems();
  context->memory = memory_;
  context->sees_problems_in = [filter](std::string_view ns) { return filter.has_problems_of(ns); };
  if (context->groups) {
    if (!shared_.failing_sites)
      shared_.failing_sites.emplace(shared_.ports, shared_.client.subjects());
    context->has_failing_site = [this](const std::string& ns) {
      return shared_.failing_sites->include(ns);
    };
  }
  context->wake = [this] { route_->wake(); };
  context->vouch = [this](std::function<void(Status)> done) { vouch(std::move(done)); };
}

Status Runner::start_route(SecretData secret) {
  stop_route();
  json::object spec = table_of(object_, "spec");
  validation::FieldErrors errors;
  auto filter = subscriptions::parse_filter(spec, object_.ns(), shared_.ports.kinds, &errors);
  kinds_ = numbers_of(filter);
  if (!errors.empty()) return errors.error("Subscription", object_.name());
  RouteOptions options;
  options.name = fmt::format("{}/{}", object_.ns(), object_.name());
  options.filter = filter.events;
  options.wanted = [filter](const kit::EventView& event) { return is_wanted(filter, event); };
  options.reads_restored_history = true;
  options.share = [this](Item item) { return shared_.items.share(std::move(item)); };
  options.source = shared_.source;
  options.most_waiting_bytes = std::clamp(kAllQueuesBytes / std::max<size_t>(shared_.count, 1),
                                          kMinQueueBytes, kMaxQueueBytes);
  TargetContext context{.ports = shared_.ports,
                        .client = shared_.client,
                        .ns = std::string(object_.ns()),
                        .name = std::string(object_.name()),
                        .uid = std::string(object_.uid()),
                        .filter = options.filter,
                        .also = options.wanted,
                        .source = options.source,
                        .explain = flag_in(spec, "explain"),
                        .generation = object_.generation()};
  // A target that lists objects does so outside of deliveries.
  context.call = [this](wire::RequestT request, kit::Client::Done<kit::Answer> done) {
    if (request.operations.front()->verb != wire::Verb::List)
      return shared_.client.call(std::move(request), std::move(done));
    auto held = std::make_shared<wire::RequestT>(std::move(request));
    check([this, held, done = std::move(done)](const Status& allowed) {
      allowed ? shared_.client.call(std::move(*held), done) : done(allowed.error());
    });
  };
  context.on_trouble = [this] { report_within(kReportProgress); };
  add_alerting(spec, filter, &context);
  auto sink = shared_.make_target(std::move(context), value_in(spec, "target"), secret);
  if (!sink) return sink.error();
  secret_ = std::move(secret);
  sink_ = sink->get();
  route_ =
      std::make_unique<Route>(shared_.ports, shared_.client, static_cast<Positions&>(*this),
                              std::move(options), std::make_unique<Gate>(*this, *std::move(sink)));
  report_within({});
  if (text_in(status_, "state") == "Failing" &&
      number_in(status_, "observedGeneration") == object_.generation()) {
    earlier_failure_ = text_in(status_, "error");
    drop_earlier_failure_later();
  }
  return route_->start();
}

// A restart doesn't make a dead target Active. But if no message waits, nothing would try it.
void Runner::drop_earlier_failure_later() {
  failure_timer_ = shared_.ports.clock.after(kRetryStore, [this] {
    if (earlier_failure_.empty()) return;
    if (route_->waiting() > 0 || sink_->first_held()) return drop_earlier_failure_later();
    earlier_failure_.clear();
    report_within({});
  });
}

void Runner::stop_route() {
  if (route_) position_ = route_->position();
  if (route_) memory_ = sink_->memory();
  route_.reset();
  sink_ = nullptr;
  secret_.clear();
  blocked_.clear();
  earlier_failure_.clear();
  sample_failure_.clear();
  testing_ = false;
}

Status Runner::block(std::string state, const Error& why) {
  stop_route();
  blocked_ = std::move(state);
  blocked_by_ = why.message;
  if (!pending_test().empty()) test_ = {{"id", pending_test()}, {"error", printable(why.message)}};
  report_within({});
  return why;
}

std::string_view Runner::pending_test() const {
  std::string_view id = object_.annotation(subscriptions::kTestAnnotation).value_or("");
  return id == text_in(test_, "id") ? "" : id;
}

void Runner::run_test() {
  if (testing_ || pending_test().empty()) return;
  testing_ = true;
  sink_->test([this, id = std::string(pending_test())](const Status& result) {
    testing_ = false;
    test_ = {{"id", id}, {"error", result ? "" : printable(result.error().message)}};
    // A heartbeat has no deliveries that would end this state, and reports its own trouble.
    if (object_.field("spec.target.type") != "Heartbeat") sample_failure_ = text_in(test_, "error");
    earlier_failure_.clear();
    if (result) route_->retry_now();
    report_within({});
  });
}

void Runner::catch_up_later() {
  catch_up_timer_ = shared_.ports.clock.after(kCatchUpEvery, [this] {
    catch_up_later();
    if (!route_) return;
    route_->catch_up([this] {
      position_due_ = true;
      report_within({});
    });
  });
}

// ---- the status ----

json::object Runner::next_status() const {
  json::object out = status_;
  std::string now = codec::format_time(shared_.ports.clock.wall_seconds());
  std::string error = printable(route_ ? route_->trouble() : blocked_by_);
  if (route_ && error.empty()) error = printable(sink_->trouble());
  if (error.empty()) error = sample_failure_;
  if (error.empty()) error = earlier_failure_;
  if (number_in(status_, "observedGeneration") == object_.generation() &&
      is_same_answer(error, text_in(status_, "error")))
    error = text_in(status_, "error");
  std::string state = !route_ ? blocked_ : error.empty() ? "Active" : "Failing";
  if (state != text_in(status_, "state") || error != text_in(status_, "error")) {
    out["state"] = state;
    out["error"] = error;
    out["conditions"] = ready_condition(status_, state, error, now);
    if (!error.empty()) out["lastErrorTime"] = now;
  }
  if (!error.empty()) {
    out["lastError"] = error;
  } else if (!failure_.empty()) {
    out["lastError"] = printable(failure_);
    out["lastErrorTime"] = now;
  }
  out["observedGeneration"] = object_.generation();
  out["lag"] = static_cast<int64_t>(route_ ? route_->waiting() : 0);
  if (route_) out["target"] = sink_->target();
  if (delivered_at_ != 0) out["lastDeliveryTime"] = codec::format_time(delivered_at_);
  if (!test_.empty()) out["test"] = test_;
  // It holds only together with the position.
  const json::object memory = route_ ? sink_->memory() : memory_;
  if (!memory.empty() || out.contains("memory"))
    out["memory"] = memory.empty() ? json::value() : json::value(memory);
  if (store_lacks_memory_) out.erase("memory");
  // Changes that were passed over move the position too, but they are no reason for a write.
  if (position_due_ || out != status_)
    out["position"] = static_cast<int64_t>((route_ ? route_->position() : position_).value());
  return out;
}

void Runner::report_within(bus::Duration delay) {
  bus::Instant at = shared_.ports.clock.now() + delay;
  if (report_timer_ && report_at_ <= at) return;
  report_at_ = at;
  report_timer_ = shared_.ports.clock.after(delay, [this] {
    report_timer_.reset();
    report();
  });
}

void Runner::report() {
  if (!route_ && blocked_.empty()) return;  // the next check decides
  if (writing_) return report_within(kReportProgress);
  json::object next = next_status();
  if (next != status_ && without_progress(next) == without_progress(status_)) {
    bus::Instant now = shared_.ports.clock.now();
    if (now < progress_from_) return report_within(progress_from_ - now);
    progress_from_ =
        now + std::min(kReportProgress * static_cast<int64_t>(shared_.count), kMaxProgressPause);
  }
  position_due_ = false;
  failure_.clear();
  if (next == status_) return;
  writing_ = true;
  kit::WriteOptions options;
  options.fence = shared_.fence;
  options.subresource = "status";
  options.uid = object_.uid();
  options.return_object = false;
  shared_.client.merge_patch(
      object_.key(), json::serialize(json::object{{"status", next}}), std::move(options),
      lifetime_.bind([this, next](const Result<Object>& written) {
        writing_ = false;
        store_lacks_memory_ =
            !written && next.contains("memory") &&
            (written.error().code == Code::kInvalid || written.error().code == Code::kBadRequest);
        if (store_lacks_memory_) return report();
        if (written) {
          status_ = next;
          return;
        }
        shared_.ports.log.warn(fmt::format("the status of {} isn't saved: {}", object_.key().str(),
                                           written.error().message));
        position_due_ = true;
        report_within(kRetryStore);
      }));
}

}  // namespace kubus::bridge
