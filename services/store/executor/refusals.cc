#include "services/store/executor/refusals.h"

#include <algorithm>

#include "bus/kit/client.h"
#include "schemas/bus/envelope_generated.h"

namespace kubus::store {
namespace {

bool decided(const ReplyData& reply) {
  auto refused = [](const OutcomeData& o) { return o.failure.has_value(); };
  auto waits = [](const OutcomeData& o) {
    return o.failure && o.failure->code == Code::kUnavailable;
  };
  return std::any_of(reply.outcomes.begin(), reply.outcomes.end(), refused) &&
         !std::all_of(reply.outcomes.begin(), reply.outcomes.end(), waits);
}

size_t size_of(const OutcomeData& o) {
  size_t bytes = sizeof o;
  if (!o.failure) return bytes;
  bytes += o.failure->message.size();
  for (const Cause& c : o.failure->causes)
    bytes += sizeof c + c.reason.size() + c.message.size() + c.field.size();
  return bytes;
}

}  // namespace

bool Refusals::note(const std::string& key, const ReplyData& reply, bus::Instant now) {
  if (!decided(reply)) return false;
  forget(key);
  Entry entry{{}, key.size() * 2 + sizeof(Entry) + sizeof(Age), next_++};
  for (const OutcomeData& o : reply.outcomes) {
    OutcomeData& kept = entry.told.emplace_back();
    kept.failure = o.failure;
    kept.revision = o.revision;
    kept.repeated = true;
    entry.bytes += size_of(kept);
  }
  bytes_ += entry.bytes;
  by_age_.push_back({now, key, entry.number});
  entries_[key] = std::move(entry);
  while (!by_age_.empty() && (bytes_ > max_bytes_ || now - by_age_.front().at > keep_)) {
    auto oldest = entries_.find(by_age_.front().key);
    if (oldest != entries_.end() && oldest->second.number == by_age_.front().number) {
      bytes_ -= oldest->second.bytes;
      entries_.erase(oldest);
    }
    by_age_.pop_front();
  }
  return true;
}

Buffer Refusals::encode(const std::vector<std::string>& keys) const {
  std::vector<ReplyData> replies;
  for (const std::string& key : keys) {
    if (const Told* told = find(key)) replies.push_back({key, {}, *told});
  }
  return encode_replies(replies);
}

void Refusals::note_encoded(ByteView bytes, bus::Instant now) {
  flatbuffers::Verifier verifier(bytes.data(), bytes.size());
  if (!verifier.VerifyBuffer<wire::Replies>(nullptr)) return;
  for (const wire::Reply* reply : *flatbuffers::GetRoot<wire::Replies>(bytes.data())->replies()) {
    ReplyData told;
    for (const wire::Outcome* outcome : *reply->outcomes()) {
      OutcomeData& kept = told.outcomes.emplace_back();
      kept.revision = Revision(outcome->revision());
      if (Status s = kit::status_of(*outcome); !s) kept.failure = std::move(s).error();
    }
    note(reply->id()->str(), told, now);
  }
}

void Refusals::forget(const std::string& key) {
  auto found = entries_.find(key);
  if (found == entries_.end()) return;
  bytes_ -= found->second.bytes;
  entries_.erase(found);
}

const Refusals::Told* Refusals::find(const std::string& key) const {
  auto found = entries_.find(key);
  return found == entries_.end() ? nullptr : &found->second.told;
}

}  // namespace kubus::store
