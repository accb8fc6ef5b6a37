#include "services/store/admission/subscribers/asker.h"

#include "schemas/bus/admission_generated.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"
#include "services/store/errors/errors.h"
#include "services/store/intake/incoming.h"

namespace kubus::store {
namespace {

constexpr size_t kMaxQuestions = 4096;  // for each subscriber
constexpr int64_t kNanosPerMs = 1'000'000;
constexpr size_t kMaxPatchBytes = 1 << 20;

Buffer encode(const std::string& id, const Asker::Sender& in, const Candidate& c,
              const Subscriber& s, int64_t deadline_ms) {
  const wire::Identity* identity = in.identity;
  wire::AdmissionRequestT q;
  q.id = id;
  q.subscriber = s.name;
  q.operation = c.operation;
  q.group = c.kind->group;
  q.resource = c.kind->resource;
  q.namespace_ = c.ns;
  q.name = c.name;
  q.subresource = c.subresource;
  q.actor = in.actor;
  if (identity != nullptr) q.user = text_of(identity->user());
  if (identity != nullptr && identity->groups() != nullptr) {
    for (const auto* group : *identity->groups()) q.groups.emplace_back(text_of(group));
  }
  q.dry_run = in.dry_run;
  q.phase = s.phase;
  q.deadline_ms = deadline_ms;
  q.object = c.object;
  q.old_object = c.old;
  q.confidential = c.kind->confidential;
  flatbuffers::FlatBufferBuilder b(1024 + c.object.size() + c.old.size());
  b.Finish(wire::CreateAdmissionRequest(b, &q));
  return Buffer(b.GetBufferPointer(), b.GetBufferPointer() + b.GetSize());
}

}  // namespace

void Asker::listen() {
  if (answers_) return;
  bus::Subject reply = subjects_.reply(Actor("store"), "admission-" + ports_.random.suffix(12));
  reply_ = reply.str();
  answers_ =
      ports_.bus.subscribe(bus::Pattern::given(reply_), [this](bus::Message m) { on_answer(m); });
}

bool Asker::has_room(const Subscriber& subscriber, size_t questions) const {
  auto open = open_.find(subscriber.title());
  return open == open_.end() || open->second + questions <= kMaxQuestions;
}

void Asker::ask(const Sender& sender, const Candidate& c, const Subscriber& s,
                std::function<void(Answer)> done) {
  if (!has_room(s, 1)) return done({too_busy("too many requests wait for " + s.title()), "", {}});
  ++open_[s.title()];
  listen();
  std::string id = ports_.random.uuid();
  int64_t deadline_ms =
      ports_.clock.wall_ns() / kNanosPerMs + std::chrono::milliseconds(s.timeout).count();
  bus::Subject reply = bus::Subject::received(reply_);
  ++stats_.asked;
  // If the bus doesn't accept the question, it times out like an unanswered one.
  ports_.bus.publish(subjects_.admission(s.subject), encode(id, sender, c, s, deadline_ms), &reply);
  auto timer = ports_.clock.after(s.timeout, [this, id, ignore = s.ignore_failure, t = s.timeout] {
    on_timeout(id, ignore, t);
  });
  questions_.emplace(id, Question{s.title(), c.patchable, std::move(done), std::move(timer)});
}

std::optional<Asker::Question> Asker::take(const std::string& id) {
  auto found = questions_.extract(id);
  if (found.empty()) return std::nullopt;
  if (--open_.at(found.mapped().subscriber) == 0) open_.erase(found.mapped().subscriber);
  return std::move(found.mapped());
}

void Asker::on_answer(const bus::Message& message) {
  Payload payload = Payload::copy_of(message.payload.view());
  flatbuffers::Verifier verifier(payload.data(), payload.size());
  bool good = payload.size() >= 8 && verifier.VerifyBuffer<wire::AdmissionResponse>(nullptr);
  const auto* a = good ? flatbuffers::GetRoot<wire::AdmissionResponse>(payload.data()) : nullptr;
  std::optional<Question> q = a == nullptr ? std::nullopt : take(string_of(a->id()));
  if (!q) {
    ++stats_.hostile;  // or late
    return;
  }
  Answer out;
  if (a->warnings() != nullptr) {
    for (const auto* w : *a->warnings()) {
      if (out.warnings.size() < kMaxWarnings) out.warnings.emplace_back(text_of(w));
    }
  }
  bool patches = a->patch() != nullptr && a->patch()->size() > 0;
  if (!a->allowed()) {
    ++stats_.denied;
    std::string why(text_of(a->message()));
    out.denial = Error(Code::kForbidden, q->subscriber + phrase::kDenied + " the request" +
                                             (why.empty() ? "" : ": " + why));
  } else if (patches && (!q->patchable || a->patch()->size() > kMaxPatchBytes)) {
    out.denial = Error(Code::kInternal,
                       q->subscriber + " answered with a patch, which this request doesn't allow");
  } else if (patches) {
    out.patch = as_text(bytes_of(a->patch()));
  }
  q->done(std::move(out));
}

void Asker::on_timeout(const std::string& id, bool ignore, std::chrono::seconds timeout) {
  std::optional<Question> q = take(id);
  if (!q) return;
  ++stats_.unanswered;
  Answer out;
  if (ignore) {
    ports_.log.warn(q->subscriber + " did not answer; the write goes on without it");
  } else {
    out.denial = Error(Code::kInternal, q->subscriber + " did not answer within " +
                                            std::to_string(timeout.count()) + " s");
  }
  q->done(std::move(out));
}

}  // namespace kubus::store
