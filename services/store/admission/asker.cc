#include "services/store/admission/asker.h"

#include "schemas/bus/admission_generated.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/store/errors/errors.h"

namespace kubus::store {
namespace {

constexpr size_t kMaxQuestions = 4096;  // for each subscriber
constexpr int64_t kNanosPerMs = 1'000'000;
constexpr size_t kMaxPatchBytes = 1 << 20, kMaxWarnings = 16;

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

Asker::Asker(bus::Ports ports, const bus::Subjects& subjects, Done done)
    : ports_(ports), subjects_(subjects), done_(std::move(done)) {}

void Asker::listen() {
  if (answers_) return;
  bus::Subject reply = subjects_.reply(Actor("store"), "admission-" + ports_.random.suffix(12));
  reply_ = reply.str();
  answers_ =
      ports_.bus.subscribe(bus::Pattern::given(reply_), [this](bus::Message m) { on_answer(m); });
}

bool Asker::ask(Incoming* incoming, std::vector<Candidate>* candidates, int round) {
  size_t questions = 0;
  for (const Candidate& c : *candidates) {
    questions += c.asked.size();
    for (const Subscriber& s : c.asked) {
      auto open = open_.find(s.title());
      if (open != open_.end() && open->second + candidates->size() > kMaxQuestions) return false;
    }
  }
  uint64_t number = ++next_;
  Round& r = rounds_[number];
  r.incoming = std::move(*incoming);
  r.verdicts = std::make_shared<Verdicts>();
  r.verdicts->rounds = round;
  r.candidates = std::move(*candidates);
  r.open = questions;
  for (const Candidate& c : r.candidates)
    r.verdicts->of[c.place] = {.kind = c.kind, .ns = c.ns, .before = c.before};
  for (size_t c = 0; c < r.candidates.size(); ++c) {
    for (size_t s = 0; s < r.candidates[c].asked.size(); ++s) send(number, c, s);
  }
  return true;
}

void Asker::send(uint64_t round, size_t candidate, size_t subscriber) {
  const Round& r = rounds_.at(round);
  const Candidate& c = r.candidates[candidate];
  ask_one({r.incoming.actor, r.incoming.identity(), r.incoming.request->dry_run()}, c,
          c.asked[subscriber], [this, round, candidate, subscriber](Answer answer) {
            judged(round, candidate, subscriber, std::move(answer));
          });
}

void Asker::ask_one(const Sender& sender, const Candidate& c, const Subscriber& s,
                    std::function<void(Answer)> done) {
  size_t& open = open_[s.title()];
  if (open >= kMaxQuestions) {
    Error busy(Code::kTooManyRequests, "too many requests wait for " + s.title());
    busy.retry_after_seconds = 1;
    return done({std::move(busy), "", {}});
  }
  ++open;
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
    out.denial = Error(Code::kForbidden,
                       q->subscriber + " denied the request" + (why.empty() ? "" : ": " + why));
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

void Asker::judged(uint64_t number, size_t candidate, size_t subscriber, Answer answer) {
  Round& r = rounds_.at(number);
  Verdict& v = r.verdicts->of.at(r.candidates[candidate].place);
  for (std::string& warning : answer.warnings) {
    if (v.warnings.size() < kMaxWarnings) v.warnings.push_back(std::move(warning));
  }
  if (!v.denial) v.denial = std::move(answer.denial);
  if (!answer.patch.empty()) r.patches[{candidate, subscriber}] = std::move(answer.patch);
  if (--r.open > 0) return;
  for (auto& [place, patch] : r.patches) {
    const Candidate& c = r.candidates[place.first];
    r.verdicts->of.at(c.place).patches.emplace_back(c.asked[place.second].name, std::move(patch));
  }
  Round over = std::move(r);
  rounds_.erase(number);
  over.incoming.verdicts = std::move(over.verdicts);
  done_(std::move(over.incoming));
}

}  // namespace kubus::store
