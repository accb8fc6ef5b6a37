// Requests that wait (operation/step.h). They stand beside the others, and run again from the
// start.
#include <fmt/format.h>

#include <algorithm>

#include "schemas/bus/admission_causes.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/strings.h"
#include "services/store/admission/reviews.h"
#include "services/store/executor/executor.h"
#include "services/store/operation/access.h"
#include "services/store/operation/open_kinds.h"

namespace kubus::store {
namespace {

constexpr bus::Duration kConversionWait = std::chrono::minutes(1);

// Returns what identifies a write before and after the conversion of `result`; "" if that is
// malformed.
std::string conversion_key(const Incoming& incoming, ByteView result,
                           const schema::Registry& kinds) {
  const wire::Operation& op = *incoming.request->operations()->Get(0);
  auto kind = kind_of(op, kinds);
  if (incoming.actor != "gateway" || !kind || *kind == nullptr) return "";
  auto object = Object::from(**kind, Payload::copy_of(result));
  if (!object) return "";
  std::string_view user =
      incoming.identity() == nullptr ? "" : text_of(incoming.identity()->user());
  size_t body = std::hash<std::string_view>()(as_text(bytes_of(op.object()))) ^
                std::hash<std::string_view>()(as_text(bytes_of(op.patch())));
  return fmt::format("{} {} {} {} {}", object->uid(), body, incoming.request->dry_run(),
                     text_of(op.subresource()), user);
}

bool lacks_answers(const Incoming& incoming) {
  return (incoming.reviews && incoming.reviews->waits()) ||
         (incoming.side_results && incoming.side_results->open != 0);
}

}  // namespace

std::optional<ReplyData> Executor::run_or_wait(Incoming* incoming, const std::string& key) {
  begin_reviews(incoming, key);
  if (std::optional<ReplyData> reply = run_operations(*incoming)) {
    keep_reviews(*incoming, *reply);
    return reply;
  }
  Status started = side_work_.start(incoming);
  if (started && incoming->reviews && !lacks_answers(*incoming)) {
    Caller caller = caller_of(*incoming);
    started = incoming->reviews->send_questions(
        {caller.actor, caller.identity, incoming->request->dry_run()});
  }
  if (!started) return ReplyData{incoming->id(), started.error(), {}};
  KUBUS_CHECK(lacks_answers(*incoming));  // or nothing would resume it
  waiting_.emplace(key, std::move(*incoming));
  return std::nullopt;
}

void Executor::begin_reviews(Incoming* incoming, const std::string& key) {
  if (incoming->reply_to.empty()) return;  // the store's own
  admission_.refresh(env_.state.latest());
  if (!incoming->reviews) {
    // A compiled schema is found by its definition's uid, which must be the same in each run.
    if (admission_.empty() && !may_define_own_kinds(*incoming->request)) return;
    incoming->reviews = kept_reviews(*incoming);
    if (!incoming->reviews)
      incoming->reviews = std::make_shared<Reviews>(admission_, env_.ports.random);
    incoming->reviews->on_answers([this, key] { resume(key); });
  }
  incoming->reviews->begin_run(env_.state.latest().revision());
}

void Executor::resume(const std::string& key) {
  if (!waiting_.contains(key)) return;  // it is running
  resumed_.push_back(key);
  wake();
}

void Executor::run_resumed() {
  for (const std::string& key : std::exchange(resumed_, {})) {
    auto found = waiting_.find(key);
    if (found == waiting_.end() || lacks_answers(found->second)) continue;
    // No request with this id has run in this turn: repetitions were dropped while it waited.
    run(std::move(waiting_.extract(found).mapped()));
  }
}

void Executor::keep_reviews(const Incoming& incoming, const ReplyData& reply) {
  if (!incoming.reviews || reply.outcomes.size() != 1) return;
  const OutcomeData& outcome = reply.outcomes.front();
  if (outcome.convert_to.empty() || !incoming.reviews->has_begun()) return;
  std::string key = conversion_key(incoming, outcome.object.view(), env_.ports.kinds);
  if (key.empty()) return;
  auto expire = [this, key] { converting_.erase(converting_.find(key)); };
  converting_[key] = {incoming.reviews, env_.ports.clock.after(kConversionWait, expire)};
}

std::shared_ptr<Reviews> Executor::kept_reviews(const Incoming& incoming) {
  ByteView result = bytes_of(incoming.request->operations()->Get(0)->converted_new());
  if (result.empty()) return nullptr;
  auto kept = converting_.extract(conversion_key(incoming, result, env_.ports.kinds));
  return kept.empty() ? nullptr : kept.mapped().reviews;
}

// Webhooks may take longer than clients wait for the store. The answer tells a client what it waits
// for, and that it may extend the deadline. No request runs after the last deadline that it had.
bool Executor::repeats_waiting(const Incoming& incoming, const std::string& key) {
  auto found = waiting_.find(key);
  if (found == waiting_.end()) return false;
  Incoming& waiting = found->second;
  std::string reviewer = waiting.reviews ? waiting.reviews->awaited() : "";
  if (reviewer.empty()) return true;
  waiting.extended_ms = std::max(waiting.extended_ms, incoming.request->deadline_ms());
  Error pending(Code::kUnavailable, "the request waits for " + reviewer,
                {{std::string(wire::kAdmissionPending), "", ""}});
  replier_.refuse(incoming.reply_to, incoming.id(), std::move(pending));
  return true;
}

}  // namespace kubus::store
