#include "bus/kit/recorder.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <deque>
#include <list>
#include <unordered_map>

#include "bus/kit/requests.h"
#include "bus/kit/work_queue.h"
#include "schemas/core/v1/event_generated.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::kit {
namespace {

namespace json = boost::json;

constexpr size_t kMaxOccurrences = 4096;
constexpr size_t kMaxBatch = 64;            // Events per request
constexpr size_t kMaxWaitingEvents = 1024;  // while the store is busy, more are dropped
// A full request leaves after the first time. Others wait for RecorderOptions::gather, and until
// the second time after the previous request.
constexpr bus::Duration kGather = std::chrono::milliseconds(100);
constexpr bus::Duration kInterval = std::chrono::seconds(1);
constexpr bus::Duration kMaxBusyPause = std::chrono::seconds(32);
constexpr bus::Duration kSameFor = std::chrono::minutes(10);
constexpr bus::Duration kSweepEvery = std::chrono::minutes(1);
constexpr size_t kMessageBytes = 1024;
constexpr int kCombineFrom = 10;
constexpr std::string_view kCombined = "(combined from similar events): ";
constexpr int64_t kNanoseconds = 1'000'000'000;

std::string time_text(int64_t wall_ns) {
  return codec::format_time(wall_ns / kNanoseconds);
}

}  // namespace

struct Recorder::Impl {
  // What happened, and the Event that reports it.
  struct Occurrence {
    std::string key;
    ObjectKey event;
    Buffer body;  // of the Event, until it exists
    bus::Instant last;
    int64_t last_wall = 0;
    int count = 1;
    int sent = 0;          // the count in the store, or in the request under way
    bool waiting = false;  // for the next request
    bool busy = false;     // in the request under way
    Cause cause;
    std::string message = {};  // the latest of a combined Event
  };
  struct Report {
    Type type;
    const Object& about;
    std::string_view reason, message, field_path;
  };
  using Place = std::list<Occurrence>::iterator;
  struct Bucket {
    double tokens = 0;
    bus::Instant at;
    std::map<std::string, int, std::less<>> messages = {};  // by reason, if they are combined
  };
  struct Sent {
    std::string key, name;  // of the occurrence and its Event
  };

  Impl(bus::Ports p, Client& c, RecorderOptions o) : ports(p), client(c), options(std::move(o)) {}

  double tokens_of(const Bucket& bucket, bus::Instant now) const {
    double gained = static_cast<double>((now - bucket.at).count()) /
                    static_cast<double>(options.interval.count());
    return std::min<double>(options.burst, bucket.tokens + gained);
  }

  bool allowed(const std::string& uid) {
    bus::Instant now = ports.clock.now();
    if (now - swept_at >= kSweepEvery || buckets.size() > kMaxOccurrences) drop_expired(now);
    Bucket& bucket =
        buckets.try_emplace(uid, Bucket{static_cast<double>(options.burst), now}).first->second;
    if (now - bucket.at >= kSameFor) bucket.messages.clear();
    bucket.tokens = tokens_of(bucket, now);
    bucket.at = now;
    bool ok = bucket.tokens >= 1;
    if (ok) bucket.tokens -= 1;
    return ok;
  }

  // Drops occurrences that are too old to be repeated, and full buckets, which are the same as new
  // ones. If too many buckets remain, drops all.
  void drop_expired(bus::Instant now) {
    swept_at = now;
    std::erase_if(buckets,
                  [&](const auto& b) { return tokens_of(b.second, now) >= options.burst; });
    if (buckets.size() > kMaxOccurrences) buckets.clear();
    while (!occurrences.empty()) {
      const Occurrence& oldest = occurrences.back();
      if (now - oldest.last < kSameFor || oldest.waiting || oldest.busy) break;
      drop(std::prev(occurrences.end()));
    }
  }

  void record(Type type, const Object& about, std::string_view reason, std::string_view message,
              std::string_view field_path, const Cause& cause) {
    std::string uid(about.uid());
    if (!allowed(uid)) {
      ++stats.held_back;
      return;
    }
    std::string text = repaired_utf8(utf8_prefix(message, kMessageBytes));
    auto key_with = [&](std::string_view part) {
      return fmt::format("{}\n{}\n{}\n{}\n{}", uid, static_cast<int>(type), reason, field_path,
                         part);
    };
    std::string key = key_with(text);
    bool combined = options.combine && type == Type::kNormal && !by_key.contains(key) &&
                    ++buckets[uid].messages[std::string(reason)] >= kCombineFrom;
    if (combined) {
      key = key_with(kCombined);
      text.insert(0, kCombined);
    }
    auto known = by_key.find(key);
    if (known != by_key.end() && ports.clock.now() - known->second->last < kSameFor) {
      if (combined) replace_message(*known->second, {type, about, reason, text, field_path});
      return again(known->second, cause);
    }
    if (known != by_key.end()) drop(known->second);
    if (waiting.size() >= kMaxWaitingEvents) {
      ++stats.held_back;
      return;
    }
    add(std::move(key), {type, about, reason, text, field_path}, cause);
  }

  // Encoded at once: thousands may wait, and JSON values would fragment the heap.
  Buffer event_of(const ObjectKey& named, const Report& report) const {
    constexpr size_t kUsualBytes = 1024;
    flatbuffers::FlatBufferBuilder b(kUsualBytes);
    auto text = [&](std::string_view s) {
      return s.empty() ? flatbuffers::Offset<flatbuffers::String>() : b.CreateString(s);
    };
    auto name = text(named.name), ns = text(named.ns);
    meta::v1::ObjectMetaBuilder meta(b);
    meta.add_name(name);
    meta.add_namespace_(ns);
    auto metadata = meta.Finish();
    const Object& about = report.about;
    auto involved = core::v1::CreateObjectReference(
        b, text(about.kind().kind), text(about.ns()), text(about.name()), text(about.uid()),
        text(about.kind().api_version()), text(std::to_string(about.revision().value())),
        text(report.field_path));
    auto component = text(options.component), host = text(options.host);
    auto source = core::v1::CreateEventSource(b, component, host);
    auto reason = text(report.reason), message = text(report.message);
    auto type = text(report.type == Type::kNormal ? "Normal" : "Warning");
    core::v1::EventBuilder event(b);
    event.add_first_timestamp(ports.clock.wall_seconds());
    event.add_last_timestamp(ports.clock.wall_seconds());
    event.add_count(1);
    event.add_metadata(metadata);
    event.add_involved_object(involved);
    event.add_reason(reason);
    event.add_message(message);
    event.add_source(source);
    event.add_type(type);
    event.add_reporting_component(component);
    event.add_reporting_instance(host);
    b.Finish(event.Finish());
    return {b.GetBufferPointer(), b.GetBufferPointer() + b.GetSize()};
  }

  void add(std::string key, const Report& report, const Cause& cause) {
    static const schema::KindInfo& kEvents = schema::builtin_kind("", "events");
    const Object& about = report.about;
    ObjectKey named{&kEvents, std::string(about.ns().empty() ? "default" : about.ns()),
                    fmt::format("{}.{:016x}", about.name(), ports.random.next())};
    Buffer event = event_of(named, report);
    occurrences.push_front({.key = std::move(key),
                            .event = std::move(named),
                            .body = std::move(event),
                            .last = ports.clock.now(),
                            .last_wall = ports.clock.wall_ns(),
                            .cause = cause});
    by_key[occurrences.front().key] = occurrences.begin();
    ++stats.created;
    send_later(occurrences.front());
    if (occurrences.size() > kMaxOccurrences) drop(std::prev(occurrences.end()));
  }

  void replace_message(Occurrence& o, const Report& report) const {
    o.message = report.message;
    if (o.body.empty()) return;
    auto first = flatbuffers::GetRoot<core::v1::Event>(o.body.data())->first_timestamp();
    o.body = event_of(o.event, report);
    flatbuffers::GetMutableRoot<flatbuffers::Table>(o.body.data())
        ->SetField<int64_t>(core::v1::Event::VT_FIRST_TIMESTAMP, first.value_or(0));
  }

  void again(Place at, const Cause& cause) {
    occurrences.splice(occurrences.begin(), occurrences, at);
    at->last = ports.clock.now();
    at->last_wall = ports.clock.wall_ns();
    ++at->count;
    at->cause = cause;
    if (!at->busy) send_later(*at);
  }

  void send_later(Occurrence& o) {
    if (std::exchange(o.waiting, true)) return;
    waiting.push_back(o.key);
    if (!sending && (!timer || waiting.size() == kMaxBatch)) send_in(pause());
  }

  bus::Duration pause() const {
    if (waiting.size() >= kMaxBatch) return kGather;
    return std::max(options.gather, next_at - ports.clock.now());
  }

  void send_in(bus::Duration delay) {
    timer = ports.clock.after(std::max(delay, busy_until - ports.clock.now()), [this] { send(); });
  }

  // Sends what waits in one request. While that is under way, more gathers.
  void send() {
    timer.reset();
    wire::RequestT request;
    std::vector<Sent> sent;
    while (!waiting.empty() && sent.size() < kMaxBatch) {
      auto at = by_key.find(waiting.front());
      waiting.pop_front();
      if (at == by_key.end() || !at->second->waiting) continue;
      Occurrence& o = *at->second;
      o.waiting = false;
      o.busy = true;
      sent.push_back({o.key, o.event.name});
      request.operations.push_back(write_of(o));
    }
    if (sent.empty()) return;
    sending = true;
    next_at = ports.clock.now() + kInterval;
    client.call(std::move(request),
                lifetime.bind([this, sent = std::move(sent)](const Result<Answer>& answer) {
                  on_answer(sent, answer);
                }));
  }

  // Creates the Event, or raises its count.
  std::unique_ptr<wire::OperationT> write_of(Occurrence& o) {
    wire::RequestT request;
    if (!o.body.empty()) {
      auto* event = flatbuffers::GetMutableRoot<flatbuffers::Table>(o.body.data());
      event->SetField<int32_t>(core::v1::Event::VT_COUNT, o.count);
      event->SetField<int64_t>(core::v1::Event::VT_LAST_TIMESTAMP, o.last_wall / kNanoseconds);
      request = request_for(wire::Verb::Create, o.event);
      request.operations.front()->object = o.body;
    } else {
      ++stats.counted;
      json::object news{{"count", o.count}, {"lastTimestamp", time_text(o.last_wall)}};
      if (!o.message.empty()) news["message"] = o.message;
      request = merge_patch_request(o.event, json::serialize(news), {});
    }
    request.operations.front()->return_object = false;
    o.sent = o.count;
    request.operations.front()->cause = written(o.cause);
    return std::move(request.operations.front());
  }

  void on_answer(const std::vector<Sent>& sent, const Result<Answer>& answer) {
    sending = false;
    bool busy = !answer && answer.error().code == Code::kTooManyRequests;
    for (size_t i = 0; i < sent.size(); ++i) {
      if (busy) {
        try_again(sent[i]);
      } else {
        on_written(sent[i], answer ? status_of(answer->outcome(i)) : answer.error());
      }
    }
    timer.reset();
    // Each node has a Recorder. Thousands must not repeat their requests every second.
    refusals = busy ? refusals + 1 : 0;
    if (busy) {
      bus::Duration least = std::chrono::seconds(answer.error().retry_after_seconds.value_or(0));
      busy_until = ports.clock.now() +
                   std::max(least, backoff(ports.random, kInterval, kMaxBusyPause, refusals));
    }
    if (!waiting.empty()) send_in(pause());
  }

  void try_again(const Sent& sent) {
    auto at = by_key.find(sent.key);
    if (at == by_key.end() || at->second->event.name != sent.name) return;
    at->second->busy = false;
    waiting.size() < kMaxWaitingEvents ? send_later(*at->second) : drop(at->second);
  }

  void on_written(const Sent& sent, const Status& status) {
    if (!status) {
      ++stats.failed;
      ports.log.debug("an Event was not written: " + status.error().message);
    }
    auto at = by_key.find(sent.key);
    if (at == by_key.end() || at->second->event.name != sent.name) return;
    Occurrence& o = *at->second;
    o.busy = false;
    if (!status)
      return drop(at->second);  // deleted or rejected: the next occurrence creates a new Event
    o.body = Buffer();
    if (o.count > o.sent) send_later(o);
  }

  void drop(Place at) {
    by_key.erase(at->key);
    occurrences.erase(at);
  }

  bus::Ports ports;
  Client& client;
  RecorderOptions options;
  std::list<Occurrence> occurrences;                   // latest first
  std::unordered_map<std::string_view, Place> by_key;  // the keys are those of `occurrences`
  std::unordered_map<std::string, Bucket> buckets;     // by uid
  std::deque<std::string> waiting;                     // keys of occurrences, for the next request
  bool sending = false;                                // a request is under way
  bus::Instant next_at;                                // when the next request may leave
  int refusals = 0;                                    // by a busy store, in a row
  bus::Instant busy_until, swept_at;
  std::unique_ptr<bus::Timer> timer;
  Stats stats;
  Lifetime lifetime;
};

Recorder::Recorder(bus::Ports ports, Client& client, RecorderOptions options)
    : impl_(std::make_unique<Impl>(ports, client, std::move(options))) {}
Recorder::~Recorder() = default;

void Recorder::record(Type type, const Object& about, std::string_view reason,
                      std::string_view message, std::string_view field_path, const Cause& cause) {
  impl_->record(type, about, reason, message, field_path, cause);
}

const Recorder::Stats& Recorder::stats() const {
  return impl_->stats;
}

}  // namespace kubus::kit
