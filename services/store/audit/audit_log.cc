#include "services/store/audit/audit_log.h"

#include <algorithm>
#include <cstring>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/utf8.h"

namespace kubus::store {
namespace {

constexpr size_t kOverhead = 256;  // approximate size of an entry without its texts

std::string sequence_key(uint64_t sequence) {
  std::string key;
  for (int shift = 56; shift >= 0; shift -= 8)
    key.push_back(static_cast<char>(static_cast<uint8_t>(sequence >> shift)));
  return key;
}

Buffer encode(const AuditEntry& e, uint64_t dropped) {
  flatbuffers::FlatBufferBuilder b(512);
  auto text = [&](const std::string& s) {
    return s.empty() ? flatbuffers::Offset<flatbuffers::String>() : b.CreateString(s);
  };
  b.Finish(wire::CreateRefusal(b, e.sequence, e.time_ns, e.last_time_ns, e.count, text(e.actor),
                               text(e.user), text(e.source), text(e.request_id),
                               static_cast<wire::Verb>(e.verb), text(e.group), text(e.resource),
                               text(e.ns), text(e.name), text(e.subresource), text(e.reason),
                               text(e.message)));
  Buffer out(sizeof dropped + b.GetSize());
  std::memcpy(out.data(), &dropped, sizeof dropped);
  std::memcpy(out.data() + sizeof dropped, b.GetBufferPointer(), b.GetSize());
  return out;
}

}  // namespace

size_t AuditEntry::bytes() const {
  return kOverhead + actor.size() + user.size() + source.size() + request_id.size() + group.size() +
         resource.size() + ns.size() + name.size() + subresource.size() + reason.size() +
         message.size();
}

// Actions that took place have a share of their own, so refusals can't displace them.
std::string AuditLog::owner_of(const AuditEntry& entry) {
  return entry.reason.empty() ? "" : entry.actor + '\n' + entry.user;
}

std::string AuditLog::key_of(const AuditEntry& e) {
  std::string key = owner_of(e);
  for (const std::string* part : {&e.group, &e.resource, &e.ns, &e.name, &e.subresource, &e.reason})
    key.append("\n").append(*part);
  key.push_back(static_cast<char>(e.verb));
  // A message can start with a generated name, which is new in each repetition.
  size_t cause = e.message.find(phrase::kIsForbidden);
  key.append(e.message, cause == std::string::npos ? 0 : cause);
  if (e.reason.empty()) key += std::to_string(e.sequence);  // never merged
  return key;
}

void AuditLog::load(ByteView value) {
  if (value.size() <= sizeof dropped_) return;
  Buffer buffer(value.begin() + sizeof dropped_, value.end());  // aligned
  flatbuffers::Verifier verifier(buffer.data(), buffer.size());
  if (!verifier.VerifyBuffer<wire::Refusal>(nullptr)) return;
  const auto* r = flatbuffers::GetRoot<wire::Refusal>(buffer.data());
  uint64_t dropped = 0;
  std::memcpy(&dropped, value.data(), sizeof dropped);
  dropped_ = std::max(dropped_, dropped);
  AuditEntry e;
  e.sequence = r->sequence();
  e.time_ns = r->time();
  e.last_time_ns = r->last_time();
  e.count = r->count();
  e.actor = string_of(r->actor());
  e.user = string_of(r->user());
  e.source = string_of(r->source());
  e.request_id = string_of(r->request_id());
  e.verb = static_cast<uint8_t>(r->verb());
  e.group = string_of(r->group());
  e.resource = string_of(r->resource());
  e.ns = string_of(r->namespace_());
  e.name = string_of(r->name());
  e.subresource = string_of(r->subresource());
  e.reason = string_of(r->reason());
  e.message = string_of(r->message());
  insert(std::move(e));
}

void AuditLog::note(AuditEntry e) {
  for (std::string* text : {&e.actor, &e.user, &e.source, &e.request_id, &e.group, &e.resource,
                            &e.ns, &e.name, &e.subresource, &e.reason, &e.message})
    *text = repaired_utf8(utf8_prefix(*text, limits_.text));
  auto same = by_key_.find(key_of(e));
  if (same != by_key_.end()) {
    AuditEntry& known = entries_.at(same->second);
    std::string owner = owner_of(known);
    size_t before = known.bytes();
    ++known.count;
    known.last_time_ns = e.time_ns;
    known.source = std::move(e.source);
    known.request_id = std::move(e.request_id);
    known.message = std::move(e.message);
    weigh(owner, before, known.bytes());
    dirty_.insert(known.sequence);
    return make_room(owner);
  }
  e.sequence = next_;
  e.last_time_ns = e.time_ns;
  std::string owner = owner_of(e);
  dirty_.insert(e.sequence);
  insert(std::move(e));
  make_room(owner);
}

void AuditLog::insert(AuditEntry e) {
  next_ = std::max(next_, e.sequence + 1);
  std::string owner = owner_of(e);
  shares_[owner].sequences.insert(e.sequence);
  weigh(owner, 0, e.bytes());
  by_key_[key_of(e)] = e.sequence;
  entries_[e.sequence] = std::move(e);
}

void AuditLog::make_room(const std::string& owner) {
  auto over = [&](const Share& share) {
    return share.sequences.size() > limits_.entries / limits_.shares ||
           share.bytes > limits_.bytes / limits_.shares;
  };
  while (shares_.contains(owner) && over(shares_[owner])) drop_oldest_of(owner);
  while (entries_.size() > limits_.entries || bytes_ > limits_.bytes) {
    drop_oldest_of(std::string(by_size_.rbegin()->second));
  }
}

void AuditLog::weigh(const std::string& owner, size_t before, size_t now) {
  Share& share = shares_[owner];
  by_size_.erase({share.bytes, owner});
  share.bytes += now - before;
  bytes_ += now - before;
  by_size_.emplace(share.bytes, owner);
}

void AuditLog::drop_oldest_of(const std::string& owner) {
  auto share = shares_.find(owner);
  auto entry = entries_.find(*share->second.sequences.begin());
  share->second.sequences.erase(entry->first);
  weigh(owner, entry->second.bytes(), 0);
  if (share->second.sequences.empty()) {
    by_size_.erase({share->second.bytes, owner});
    shares_.erase(share);
  }
  by_key_.erase(key_of(entry->second));
  dirty_.insert(entry->first);
  dropped_ += entry->second.count;
  entries_.erase(entry);
}

std::vector<const AuditEntry*> AuditLog::after(uint64_t sequence, size_t limit) const {
  std::vector<const AuditEntry*> out;
  for (auto at = entries_.upper_bound(sequence); at != entries_.end() && out.size() < limit; ++at)
    out.push_back(&at->second);
  return out;
}

uint64_t AuditLog::total() const {
  uint64_t out = dropped_;
  for (const auto& [sequence, entry] : entries_) out += entry.count;
  return out;
}

std::vector<AuditLog::Put> AuditLog::take_puts() {
  std::vector<Put> out;
  for (uint64_t sequence : dirty_) {
    auto entry = entries_.find(sequence);
    out.push_back({sequence_key(sequence),
                   entry == entries_.end() ? Buffer() : encode(entry->second, dropped_)});
  }
  dirty_.clear();
  return out;
}

}  // namespace kubus::store
