#include "services/store/replication/raft_log.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/base/check.h"

namespace kubus::store {
namespace {

constexpr const char *kIdentityFile = "identity", *kBaseFile = "base";

std::string segment_name(uint64_t number) {
  return fmt::format("{:020}.log", number);
}

Error damaged_log(const std::string& path, const std::string& what) {
  return Error(Code::kInvalid, path + ": " + what + "; replace this member");
}

Status remove_segments(Disk& disk, uint64_t below) {
  auto names = disk.list();
  if (!names) return names.error();
  for (const std::string& name : *names) {
    if (!name.ends_with(".log") || name >= segment_name(below)) continue;
    if (Status s = disk.remove(name); !s) return s;
  }
  return {};
}

Status move_base(Disk& disk, const LogBase& base, uint64_t first_segment) {
  Status s = disk.replace(kBaseFile, encode_base(base, first_segment));
  return s ? remove_segments(disk, first_segment) : s;
}

}  // namespace

// Consecutive entries of one segment.
struct RaftLog::Group {
  std::vector<std::pair<uint64_t, Slot>> slots;
  size_t zeros = 0;
  Status status;

  void write(Disk& disk) {
    const Slot& first = slots.front().second;
    Buffer padding(std::max<size_t>(zeros, 8));
    std::vector<EntryHeader> headers;
    headers.reserve(slots.size());
    std::vector<ByteView> parts;
    for (const auto& [index, slot] : slots) {
      const EntryHeader& header = headers.emplace_back(header_of(slot.entry, index, first.offset));
      parts.emplace_back(reinterpret_cast<const uint8_t*>(&header), sizeof header);
      parts.push_back(slot.entry.data.view());
      parts.emplace_back(padding.data(), entry_space(slot.size) - sizeof header - slot.size);
    }
    parts.emplace_back(padding.data(), zeros);
    status = disk.write(segment_name(first.segment), first.offset, parts);
  }
};

// ---- opening ----

Result<std::unique_ptr<RaftLog>> RaftLog::open(std::shared_ptr<Disk> disk, LogLimits limits) {
  std::unique_ptr<RaftLog> log(new RaftLog(std::move(disk), limits));
  if (Status s = log->recover(); !s) return s.error();
  return log;
}

Status RaftLog::recover() {
  auto names = disk_->list();
  if (!names) return names.error();
  for (const std::string& name : *names) {
    if (name != kIdentityFile && name != kBaseFile) continue;
    auto bytes = disk_->read(name);
    if (!bytes) return bytes.error();
    auto identity = name == kIdentityFile ? decode_identity(*bytes) : identity_;
    auto base = name == kBaseFile ? decode_base(*bytes, &next_segment_) : base_;
    if (!identity || !base)
      return damaged_log(disk_->path(name), "it is damaged, or of a newer format");
    identity_ = *identity;
    base_ = *std::move(base);
  }
  if (Status s = remove_segments(*disk_, next_segment_); !s) return s;
  uncached_ = base_.index;
  for (const std::string& name : *names) {
    if (!name.ends_with(".log") || name < segment_name(next_segment_)) continue;
    if (Status s = recover_segment(std::strtoull(name.c_str(), nullptr, 10)); !s) return s;
  }
  if (identity_.id == 0 && last_index() > 0)
    return damaged_log(disk_->path(kIdentityFile), "it is missing");
  durable_ = uncached_ = last_index();
  return {};
}

Status RaftLog::recover_segment(uint64_t number) {
  std::string name = segment_name(number);
  // A killed process may have written it without a sync.
  if (Status s = disk_->write(name, 0, {}); !s) return s;
  auto bytes = disk_->read(name);
  if (!bytes) return bytes.error();
  ByteView file = *bytes;
  Segment& segment = segments_.emplace_back(Segment{.number = number});
  next_segment_ = number + 1;
  size_t at = 0;
  auto wrong = [&](const std::string& what) {
    return damaged_log(disk_->path(name) + " at offset " + std::to_string(at), what);
  };
  for (; at < file.size(); ++segment.entries) {
    auto header = read_entry(file.subspan(at));
    if (!header) break;
    if (header->index > last_index() + 1)
      return wrong("entry " + std::to_string(last_index() + 1) + " is missing before it");
    slots_.resize(header->index - std::min(header->index, base_.index + 1));
    ByteView data = file.subspan(at + sizeof *header, header->size);
    Payload kept = header->type == EntryType::kMembers ? Payload::copy_of(data) : Payload();
    if (header->index > base_.index) {
      slots_.push_back({{header->term, header->type, header->part, kept},
                        number,
                        static_cast<uint32_t>(at),
                        header->size});
    }
    segment.highest = std::max(segment.highest, header->index);
    at += entry_space(header->size);
  }
  for (size_t later = at + 8; later < file.size(); later += 8) {
    auto header = read_entry(file.subspan(later));
    if (header && header->synced > at) return wrong("it is damaged");
  }
  return {};
}

void RaftLog::start(bus::Workers& workers, std::function<void(Status)> written) {
  workers_ = &workers;
  written_ = std::move(written);
}

Status RaftLog::set_identity(const Identity& identity) {
  if (identity == identity_) return {};
  Status s = disk_->replace(kIdentityFile, encode_identity(identity));
  if (s) identity_ = identity;
  return s;
}

// ---- reading ----

uint64_t RaftLog::term_at(uint64_t index) const {
  if (index < base_.index || index > last_index()) return 0;
  return index == base_.index ? base_.term : slot(index).entry.term;
}

bool RaftLog::covers(uint64_t index, uint64_t term) const {
  return index <= base_.index || term_at(index) == term;
}

Result<LogEntry> RaftLog::entry(uint64_t index) const {
  const Slot& at = slot(index);
  if (at.entry.data.size() == at.size) return at.entry;
  std::string name = segment_name(at.segment);
  auto bytes = disk_->read(name, at.offset, entry_space(at.size));
  if (!bytes) return bytes.error();
  auto header = read_entry(*bytes);
  if (!header || header->index != index)
    return damaged_log(disk_->path(name), "entry " + std::to_string(index) + " is damaged");
  Payload all(*std::move(bytes));
  LogEntry out = at.entry;
  out.data = all.part(all.view().subspan(sizeof *header, at.size));
  return out;
}

LogBase RaftLog::base_at(uint64_t index) const {
  for (uint64_t i = index; i > base_.index; --i) {
    if (type_at(i) == EntryType::kMembers) return {index, term_at(index), i, slot(i).entry.data};
  }
  return {index, term_at(index), base_.members_index, base_.members};
}

// ---- writing ----

void RaftLog::truncate(uint64_t index) {
  if (index > last_index()) return;
  for (; last_index() >= index; slots_.pop_back()) {
    if (last_index() > uncached_) cached_bytes_ -= slots_.back().size;
  }
  durable_ = std::min(durable_, index - 1);
  uncached_ = std::min(uncached_, index - 1);
}

RaftLog::Segment& RaftLog::segment_for_next() {
  if (std::exchange(closed_, false) || segments_.back().bytes >= limits_.segment_bytes ||
      segments_.back().entries >= limits_.segment_entries)
    segments_.push_back({.number = next_segment_++});
  return segments_.back();
}

void RaftLog::append(uint64_t index, std::span<const LogEntry> entries) {
  KUBUS_CHECK(index > base_.index && index <= last_index() + 1);
  truncate(index);
  for (const LogEntry& entry : entries) {
    Segment& segment = segment_for_next();
    auto size = static_cast<uint32_t>(entry.data.size());
    slots_.push_back({entry, segment.number, static_cast<uint32_t>(segment.bytes), size});
    waiting_.emplace_back(last_index(), slots_.back());
    segment.highest = std::max(segment.highest, last_index());
    segment.bytes += entry_space(size);
    ++segment.entries;
    cached_bytes_ += size;
  }
  if (workers_ != nullptr) write_next();
}

std::shared_ptr<RaftLog::Group> RaftLog::take_group() {
  auto group = std::make_shared<Group>();
  const Slot first = waiting_.front().second;
  for (; !waiting_.empty() && waiting_.front().second.segment == first.segment;
       waiting_.pop_front())
    group->slots.push_back(std::move(waiting_.front()));
  const Slot& last = group->slots.back().second;
  size_t end = last.offset + entry_space(last.size);
  Segment& segment = segments_.back();
  bool small = end - first.offset < limits_.zeroed_bytes / 8;
  if (small && segment.number == first.segment && end > segment.zeroed) {
    group->zeros = limits_.zeroed_bytes;
    segment.zeroed = end + group->zeros;
  }
  return group;
}

void RaftLog::write_next() {
  if (writing_ || waiting_.empty()) return;
  writing_ = true;
  auto group = take_group();
  workers_->run("log", lifetime_.bind([group, disk = disk_] { group->write(*disk); }),
                lifetime_.bind([this, group] {
                  if (!group->status) return written_(group->status);
                  on_written(*group);
                  writing_ = false;
                  write_next();
                  written_({});
                }));
}

// Entries of the group may have been replaced meanwhile: those that wait begin there.
void RaftLog::on_written(const Group& group) {
  durable_ = group.slots.back().first;
  for (const auto& [index, slot] : waiting_) durable_ = std::min(durable_, index - 1);
  drop_cached();
}

void RaftLog::drop_cached() {
  while (cached_bytes_ > limits_.cached_bytes && uncached_ < durable_) {
    Slot& oldest = slots_[uncached_++ - base_.index];
    cached_bytes_ -= oldest.size;
    if (oldest.entry.type != EntryType::kMembers) oldest.entry.data = {};
  }
}

Status RaftLog::write_now() {
  while (!waiting_.empty()) {
    auto group = take_group();
    group->write(*disk_);
    if (!group->status) return group->status;
    on_written(*group);
  }
  return {};
}

// ---- dropping ----

void RaftLog::trim(uint64_t index, size_t keep) {
  uint64_t to = base_.index;
  size_t before = segments_.size();
  keep = std::max<size_t>(keep, closed_ ? 0 : 1);
  for (; segments_.size() > keep && segments_.front().highest <= std::min(index, durable_);
       segments_.pop_front())
    to = std::max(to, segments_.front().highest);
  if (segments_.size() == before) return;
  LogBase base = base_at(to);
  base.members = Payload::copy_of(base.members.view());  // its message may hold purged values
  for (; base_.index < to; slots_.pop_front()) {
    if (++base_.index > uncached_) cached_bytes_ -= slots_.front().size;
  }
  base_ = base;
  uncached_ = std::max(uncached_, to);
  uint64_t first = segments_.empty() ? next_segment_ : segments_.front().number;
  auto status = std::make_shared<Status>();
  auto job = lifetime_.bind(
      [status, base, first, disk = disk_] { *status = move_base(*disk, base, first); });
  workers_->run("log-files", std::move(job), lifetime_.bind([this, status] {
    if (!*status) written_(*status);
  }));
}

Status RaftLog::reset(const LogBase& base) {
  KUBUS_CHECK(waiting_.empty());
  base_ = base;
  slots_.clear();
  segments_.clear();
  closed_ = true;
  durable_ = uncached_ = base.index;
  cached_bytes_ = 0;
  return move_base(*disk_, base, next_segment_);
}

}  // namespace kubus::store
