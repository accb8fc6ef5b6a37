// The executor and the phases of admission: requests that wait for their reviewers.
#include <fmt/format.h>

#include <algorithm>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/store/admission/reviews.h"
#include "services/store/executor/dispatch.h"
#include "services/store/executor/executor.h"
#include "services/store/executor/review_chain.h"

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

}  // namespace

std::optional<AdmissionPass> Executor::begin_pass(Incoming* incoming, const std::string& key) {
  if (incoming->reply_to.empty()) return std::nullopt;  // the store's own
  admission_.refresh(env_.state.latest());
  if (admission_.empty() && !incoming->verdicts && !incoming->reviews) return std::nullopt;
  if (admission_.has_reviewers() && !incoming->reviews) {
    incoming->reviews = kept_reviews(*incoming);
    if (!incoming->reviews) incoming->reviews = std::make_shared<Reviews>(env_.ports.random);
    incoming->reviews->on_answers([this, key] {
      auto waiting = in_review_.extract(key);
      if (waiting.empty()) return;  // it is running
      admitted_.push_back(std::move(waiting.mapped()));
      wake();
    });
  }
  return std::make_optional<AdmissionPass>(admission_, incoming->verdicts.get(),
                                           incoming->reviews.get(), env_.state.latest().revision());
}

void Executor::await_reviews(Incoming* incoming, const std::string& key) {
  asking_.insert(key);
  in_review_.emplace(key, std::move(*incoming));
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
void Executor::on_repetition(const Incoming& incoming, const std::string& key) {
  auto found = in_review_.find(key);
  if (found == in_review_.end()) return;
  Incoming& waiting = found->second;
  waiting.extended_ms = std::max(waiting.extended_ms, incoming.request->deadline_ms());
  Error pending = review_pending();
  pending.message = "the request waits for " + waiting.reviews->awaited();
  replier_.refuse(incoming.reply_to, incoming.id(), std::move(pending));
}

}  // namespace kubus::store
