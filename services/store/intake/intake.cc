#include "services/store/intake/intake.h"

#include <algorithm>

#include "bus/actors.h"
#include "bus/grants.h"
#include "schemas/bus/table_patches.h"
#include "schemas/bus/verbs.h"
#include "schemas/lib/base/aligned_items.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/utf8.h"
#include "services/store/intake/relayed.h"

namespace kubus::store {
namespace {

constexpr size_t kMaxRequestBytes = 4 << 20;
constexpr size_t kMaxOperations = 512, kMaxScans = 8;
constexpr int kBusyDelaySeconds = 1;
constexpr flatbuffers::uoffset_t kMaxDepth = 32, kMaxTables = 20'000;

// FlatBuffers needs 8-byte alignment.
Payload aligned(const Payload& p) {
  bool already = reinterpret_cast<uintptr_t>(p.data()) % 8 == 0;
  return already ? p : Payload::copy_of(p.view());
}

const wire::Request* verified(ByteView bytes) {
  if (bytes.size() < 8) return nullptr;
  flatbuffers::Verifier verifier(bytes.data(), bytes.size(), kMaxDepth, kMaxTables);
  if (!verifier.VerifyBuffer<wire::Request>(nullptr)) return nullptr;
  const auto* request = flatbuffers::GetRoot<wire::Request>(bytes.data());
  auto is_sound = [&](const auto* owner) {
    return owner == nullptr || has_aligned_items(owner->revisions(), bytes.data());
  };
  if (!is_sound(request->cause())) return nullptr;
  if (request->operations() == nullptr) return request;
  for (const wire::Operation* op : *request->operations())
    if (!is_sound(op) || !is_sound(op->cause())) return nullptr;
  return request;
}

// Counts the operations that can search much of the history for a small answer. Programs on the bus
// may have any number of them, except on filtered lanes, which need no right.
size_t scans_in(const wire::Request& request) {
  size_t scans = 0;
  for (const wire::Operation* op : *request.operations()) {
    bool scans_history =
        wire::info(op->verb()).target == wire::Target::kLane || op->verb() == wire::Verb::History;
    const wire::Lane* lane = op->lane();
    bool filtered = lane != nullptr && text_of(lane->resource()).empty() &&
                    !text_of(lane->namespace_()).empty();
    if (scans_history && (filtered || request.on_behalf_of() != nullptr)) ++scans;
  }
  return scans;
}

// These texts get into the history and into objects. Repairing them could turn one user into
// another.
bool is_utf8_identity(const wire::Identity* identity) {
  if (identity == nullptr) return true;
  auto valid = [](const flatbuffers::String* text) { return valid_utf8(text_of(text)); };
  auto all = [](const auto* list, auto holds) {
    return list == nullptr || std::all_of(list->begin(), list->end(), holds);
  };
  return valid(identity->user()) && valid(identity->uid()) && all(identity->groups(), valid) &&
         all(identity->extra(), [&](const wire::Extra* extra) {
           return valid(extra->key()) && all(extra->values(), valid);
         });
}

// Nobody acts as a component, and an explanation changes nothing.
Status check_relayed(const wire::Request& request) {
  std::string_view actor = relayed_actor(request);
  if (actor.empty()) return {};
  const bus::ActorInfo* row = bus::find_actor(actor);
  bool may_ask = actor.starts_with(bus::kUserActorPrefix) ||
                 (row != nullptr && row->role == bus::Role::kAdmin) ||
                 (actor.starts_with(bus::kExplainerPrefix) && request.dry_run());
  if (may_ask && request.impersonate() == nullptr) return {};
  return Error(Code::kForbidden, "this request can't be relayed for " + std::string(actor));
}

}  // namespace

std::string Incoming::id() const {
  return std::string(text_of(request->id()));
}

bool Incoming::is_late(int64_t now_ms) const {
  return request->deadline_ms() != 0 && now_ms > std::max(request->deadline_ms(), extended_ms);
}

const wire::Identity* Incoming::identity() const {
  if (!relayed_actor(*request).empty()) return nullptr;
  return request->impersonate() != nullptr ? request->impersonate() : request->on_behalf_of();
}

Intake::Intake(bus::Ports ports, const bus::Subjects& subjects, Replier& replier,
               QueueLimits limits, std::function<bool(std::string_view)> may_impersonate,
               std::function<void()> wake)
    : ports_(ports),
      subjects_(subjects),
      replier_(replier),
      queues_(limits),
      may_impersonate_(std::move(may_impersonate)),
      wake_(std::move(wake)) {}

void Intake::listen() {
  subscription_ =
      ports_.bus.subscribe(subjects_.all_api(), [this](bus::Message m) { on_message(m); });
}

bool Intake::push_own(Payload request) {
  const wire::Request* read = verified(request.view());
  if (read == nullptr || !queues_.push({std::move(request), read, "store", ""})) return false;
  wake_();
  return true;
}

void Intake::on_message(const bus::Message& message) {
  std::optional<bus::ApiSubject> subject = subjects_.parse_api(message.subject);
  if (!subject) {
    ++stats_.malformed;
    return;
  }
  if (!subjects_.reply_belongs_to(message.reply, subject->actor)) {
    ++stats_.forged;
    return;
  }
  if (message.payload.size() > kMaxRequestBytes) {
    return refuse(message, "", Error(Code::kTooLarge, "a request can have up to 4 MiB"));
  }
  Payload payload = aligned(message.payload);
  const wire::Request* request = verified(payload.view());
  if (request == nullptr) {
    ++stats_.malformed;
    return refuse(message, "",
                  Error(Code::kBadRequest, "the message is not a well-formed request"));
  }
  std::string id(text_of(request->id()));
  if (Status s = check(*request, *subject); !s) {
    bool decided = s.error().code == Code::kForbidden;
    if (decided && on_forbidden_)
      on_forbidden_({std::move(payload), request, subject->actor, message.reply}, s.error());
    return refuse(message, id, s.error());
  }
  if (std::string_view asker = relayed_actor(*request); !asker.empty()) subject->actor = asker;
  bus::Duration left = time_left(*request);
  if (!queues_.push({std::move(payload), request, subject->actor, message.reply}, left)) {
    ++stats_.busy;
    if (may_have_run_ && may_have_run_(subject->actor, id)) return;
    Error busy(Code::kTooManyRequests, "too many requests of " + subject->actor + " are waiting");
    busy.retry_after_seconds = kBusyDelaySeconds;
    return refuse(message, id, std::move(busy));
  }
  ++stats_.taken;
  wake_();
}

// Until the request's deadline. The executor answers late requests with its time.
bus::Duration Intake::time_left(const wire::Request& request) const {
  constexpr int64_t kNanosInMs = 1'000'000, kLongestMs = 3'600'000;
  int64_t now_ms = ports_.clock.wall_ns() / kNanosInMs, deadline_ms = request.deadline_ms();
  if (deadline_ms <= now_ms) return bus::Duration::max();
  return std::chrono::milliseconds(std::min(deadline_ms - now_ms, kLongestMs));
}

Status Intake::check(const wire::Request& request, const bus::ApiSubject& subject) const {
  if (request.version() != 1 && request.version() != wire::kTablesVersion) {
    return Error(Code::kBadRequest,
                 "requests must have version 1 or 2, not " + std::to_string(request.version()));
  }
  if (text_of(request.id()).empty()) return Error(Code::kBadRequest, "the request has no id");
  if (!valid_utf8(text_of(request.id())))
    return Error(Code::kBadRequest, "the request's id is not valid UTF-8");
  if (!is_utf8_identity(request.on_behalf_of()) || !is_utf8_identity(request.impersonate()))
    return Error(Code::kBadRequest, "the user's name, groups, uid and extras must be valid UTF-8");
  const auto* operations = request.operations();
  if (operations == nullptr || operations->size() == 0)
    return Error(Code::kBadRequest, "the request has no operations");
  if (operations->size() > kMaxOperations)
    return Error(Code::kBadRequest, "a request may have up to 512 operations");
  for (const wire::Operation* op : *operations) {
    if (op->verb() > wire::Verb::MAX) return Error(Code::kBadRequest, "unknown verb");
  }
  if (scans_in(request) > kMaxScans)
    return Error(Code::kBadRequest, "a request may have up to 8 reads of lanes and histories");
  const wire::Operation& first = *operations->Get(0);
  const wire::Lane* lane = first.lane();
  std::string_view group = text_of(first.group()), resource = text_of(first.resource());
  if (group.empty() && lane != nullptr) group = text_of(lane->group());
  if (resource.empty() && lane != nullptr) resource = text_of(lane->resource());
  if (subject.verb != wire::info(first.verb()).name || subject.group != group ||
      subject.resource != resource) {
    return Error(Code::kBadRequest, "the subject names " + subject.verb + " " + subject.resource +
                                        ", but the request has another operation");
  }
  if (request.impersonate() != nullptr && request.on_behalf_of() == nullptr)
    return Error(Code::kBadRequest, "only a user can impersonate another one");
  if (request.on_behalf_of() != nullptr && !may_impersonate_(subject.actor))
    return Error(Code::kForbidden, subject.actor + " may not impersonate others");
  return check_relayed(request);
}

void Intake::refuse(const bus::Message& message, std::string id, Error error) {
  ++stats_.refused;
  replier_.refuse(message.reply, std::move(id), std::move(error));
  replier_.flush();
}

}  // namespace kubus::store
