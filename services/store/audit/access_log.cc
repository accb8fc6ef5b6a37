#include "services/store/audit/access_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <memory>

#include "schemas/bus/audit_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/store/audit/access_row.h"

namespace kubus::store {
namespace access_log {
namespace {

using wire::AccessType;

constexpr size_t kRowOverhead = 160;  // in memory
constexpr size_t kMaxWaitingBytes = 4 << 20;
constexpr int kMaxDrops = 256;  // for one record, so that a lower limit applies gradually
constexpr int64_t kMinuteNs = 60'000'000'000, kMonthNs = kMinuteNs * 60 * 24 * 30;
constexpr int64_t kNanosPerMicro = 1'000;

const wire::AccessRecord& record_in(const Payload& bytes) {
  return *wire::GetAccessRecord(bytes.data());
}

Payload encoded(const wire::AccessRecordT& record) {
  flatbuffers::FlatBufferBuilder b(512);
  b.Finish(wire::AccessRecord::Pack(b, &record));
  return Payload::copy_of({b.GetBufferPointer(), b.GetSize()});
}

// Returns the key of the record's share. Records without an actor have the share "".
std::string owner_of(const wire::AccessRecord& r) {
  if (text_of(r.actor()).empty()) return "";
  return fmt::format("{} {} {}", r.verb() == wire::Verb::Connect, text_of(r.actor()),
                     r.on_behalf_of() == nullptr ? "" : text_of(r.on_behalf_of()->user()));
}

// Adds the records that `other` is or stands for.
void count_as_lost(const wire::AccessRecordT& other, wire::AccessRecordT* loss) {
  bool is_loss = other.type == AccessType::Loss;
  int64_t first = is_loss ? other.first_time : other.time;
  loss->first_time = loss->count == 0 ? first : std::min(loss->first_time, first);
  loss->count += is_loss ? other.count : 1;
  loss->time = std::max(loss->time, other.time);
  loss->sequence = std::max(loss->sequence, other.sequence);
}

}  // namespace
}  // namespace access_log

bool AccessLog::load(ByteView value) {
  Payload bytes = record_of_access_row(value);
  if (bytes.empty()) return false;
  const wire::AccessRecord& record = access_log::record_in(bytes);
  durable_ = taken_ = last_ = std::max(last_, record.sequence());
  dropped_ += record.count();
  insert(std::move(bytes));
  return true;
}

void AccessLog::lead(int64_t now_ns) {
  leads_ = true;
  bool recorded = !rows_.empty() &&
                  access_log::record_in(rows_.rbegin()->second).type() != wire::AccessType::Stopped;
  if (recorded == options_.records) return;
  wire::AccessRecordT record;
  record.type = options_.records ? wire::AccessType::Started : wire::AccessType::Stopped;
  record.time = now_ns;
  record.actor = "store";
  add(std::move(record), false);
}

bool AccessLog::can_add() const {
  return leads_ && waiting_bytes_ + taken_bytes_ < access_log::kMaxWaitingBytes;
}

uint64_t AccessLog::add(wire::AccessRecordT record, bool further_page) {
  // Pages differ in these.
  int64_t now = std::exchange(record.time, 0);
  std::string id = std::exchange(record.request_id, "");
  uint64_t revision = std::exchange(record.revision, 0);
  Payload common = access_log::encoded(record);
  size_t digest = std::hash<std::string_view>()(as_text(common.view()));
  std::string owner = access_log::owner_of(access_log::record_in(common));
  auto share = shares_.find(owner);
  if (further_page && share != shares_.end() && share->second.digest == digest &&
      std::abs(now - share->second.time_ns) < access_log::kMinuteNs)
    return *share->second.sequences.rbegin();

  record.time = now;
  record.request_id = std::move(id);
  record.revision = revision;
  record.sequence = last_ = std::max(
      last_ + 1, static_cast<uint64_t>(std::max<int64_t>(now, 0) / access_log::kNanosPerMicro));
  put(record);
  waiting_bytes_ += rows_[last_].size() + access_log::kRowOverhead;
  shares_[owner].digest = digest;
  shares_[owner].time_ns = now;
  // A burst counts once it is durable: then its own share can give way.
  size_t limit = options_.bytes + waiting_bytes_ + taken_bytes_;
  for (int i = 0; i < access_log::kMaxDrops && bytes_ > limit; ++i) {
    uint64_t sequence = next_to_drop(now);
    if (sequence == 0) break;
    drop(sequence);
  }
  return last_;
}

// ---- rows ----

void AccessLog::put(const wire::AccessRecordT& record) {
  dirty_.insert(record.sequence);
  insert(access_log::encoded(record));
}

void AccessLog::insert(Payload bytes) {
  const wire::AccessRecord& record = access_log::record_in(bytes);
  std::string owner = access_log::owner_of(record);
  size_t size = bytes.size() + access_log::kRowOverhead;
  Share& share = shares_[owner];
  by_size_.erase({share.bytes, owner});
  share.sequences.insert(record.sequence());
  share.bytes += size;
  bytes_ += size;
  if (!owner.empty()) by_size_.emplace(share.bytes, owner);
  rows_[record.sequence()] = std::move(bytes);
}

wire::AccessRecordT AccessLog::remove(uint64_t sequence) {
  Payload bytes = std::move(rows_.extract(sequence).mapped());
  std::string owner = access_log::owner_of(access_log::record_in(bytes));
  size_t size = bytes.size() + access_log::kRowOverhead;
  Share& share = shares_[owner];
  by_size_.erase({share.bytes, owner});
  share.sequences.erase(sequence);
  share.bytes -= size;
  bytes_ -= size;
  if (share.sequences.empty()) {
    shares_.erase(owner);
  } else if (!owner.empty()) {
    by_size_.emplace(share.bytes, owner);
  }
  dirty_.insert(sequence);
  wire::AccessRecordT out;
  access_log::record_in(bytes).UnPackTo(&out);
  return out;
}

// ---- room ----

uint64_t AccessLog::oldest_of(const Share& share) const {
  auto first = share.sequences.begin();
  bool is_loss = access_log::record_in(rows_.at(*first)).type() == wire::AccessType::Loss;
  return is_loss && share.sequences.size() > 1 ? *std::next(first) : *first;
}

// A record stays until it is durable, because its reply waits for that.
uint64_t AccessLog::next_to_drop(int64_t now_ns) const {
  for (const auto& [sequence, bytes] : rows_) {
    const wire::AccessRecord& record = access_log::record_in(bytes);
    if (sequence > durable_ || now_ns - record.time() < access_log::kMonthNs) break;
    std::string owner = access_log::owner_of(record);
    if (!owner.empty() && oldest_of(shares_.at(owner)) == sequence) return sequence;
  }
  for (auto at = by_size_.rbegin(); at != by_size_.rend(); ++at) {
    if (uint64_t sequence = oldest_of(shares_.at(at->second)); sequence <= durable_)
      return sequence;
  }
  return 0;
}

// A record becomes part of its share's Loss, and a Loss part of the one for all.
void AccessLog::drop(uint64_t sequence) {
  std::string owner = access_log::owner_of(access_log::record_in(rows_.at(sequence)));
  wire::AccessRecordT dropped = remove(sequence), loss;
  loss.type = wire::AccessType::Loss;
  access_log::count_as_lost(dropped, &loss);
  if (dropped.type == wire::AccessType::Loss) {
    owner.clear();
  } else {
    ++dropped_;
    loss.actor = dropped.actor;
    loss.verb = dropped.verb == wire::Verb::Connect ? dropped.verb : wire::Verb::Get;
    if (dropped.on_behalf_of) {
      loss.on_behalf_of = std::make_unique<wire::IdentityT>();
      loss.on_behalf_of->user = dropped.on_behalf_of->user;
    }
  }
  if (auto share = shares_.find(owner); share != shares_.end()) {
    uint64_t first = *share->second.sequences.begin();
    if (access_log::record_in(rows_.at(first)).type() == wire::AccessType::Loss)
      access_log::count_as_lost(remove(first), &loss);
  }
  put(loss);
}

// ---- readers and the tables ----

std::vector<Payload> AccessLog::after(uint64_t sequence, size_t max_bytes) const {
  std::vector<Payload> out;
  size_t bytes = 0;
  for (auto at = rows_.upper_bound(sequence);
       at != rows_.end() && at->first <= durable_ && bytes < max_bytes; ++at) {
    out.push_back(at->second);
    bytes += at->second.size();
  }
  return out;
}

void AccessLog::take_puts(std::vector<AuditPut>* out) {
  for (uint64_t sequence : std::exchange(dirty_, {})) {
    AuditPut& put = out->emplace_back();
    put.key = fmt::format("a{:016x}", sequence);
    auto row = rows_.find(sequence);
    if (row == rows_.end()) continue;
    put.value.resize(kAccessRowZeros);
    put.value.insert(put.value.end(), row->second.view().begin(), row->second.view().end());
  }
  taken_ = last_;
  taken_bytes_ += std::exchange(waiting_bytes_, 0);
}

void AccessLog::on_written() {
  durable_ = taken_;
  taken_bytes_ = 0;
}

}  // namespace kubus::store
