#include "services/store/journal/segment_files.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstring>
#include <filesystem>

#include "bus/jumps.h"
#include "services/common/host/os/files.h"
#include "services/store/journal/file_image.h"

namespace kubus::store {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kSegmentSuffix = ".seg";
constexpr std::string_view kSparePrefix = "spare-";

bool write_fully(int fd, std::vector<iovec> pieces, uint64_t offset) {
  size_t i = 0;
  while (i < pieces.size()) {
    int count = static_cast<int>(std::min<size_t>(pieces.size() - i, IOV_MAX));
    ssize_t n = pwritev(fd, &pieces[i], count, static_cast<off_t>(offset));
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) return false;
    offset += static_cast<uint64_t>(n);
    for (auto left = static_cast<size_t>(n);
         left > 0 || (i < pieces.size() && pieces[i].iov_len == 0);) {
      size_t step = std::min(left, pieces[i].iov_len);
      pieces[i].iov_base = static_cast<char*>(pieces[i].iov_base) + step;
      pieces[i].iov_len -= step;
      left -= step;
      if (pieces[i].iov_len == 0) ++i;
    }
  }
  return true;
}

// In small pieces: the kernel caches a file in units as large as the first write, and each later
// write and sync takes time for all blocks of its unit.
bool write_zeros(int fd, uint64_t from, uint64_t to) {
  Buffer zeros(32 << 10);
  for (uint64_t at = from; at < to; at += zeros.size()) {
    if (!write_fully(fd, {{zeros.data(), std::min<size_t>(zeros.size(), to - at)}}, at))
      return false;
  }
  return true;
}

std::optional<uint64_t> segment_number(const std::string& name) {
  if (!name.ends_with(kSegmentSuffix)) return std::nullopt;
  std::string digits = name.substr(0, name.size() - kSegmentSuffix.size());
  if (digits.empty() || digits.find_first_not_of("0123456789") != std::string::npos)
    return std::nullopt;
  return std::strtoull(digits.c_str(), nullptr, 10);
}

iovec piece(const void* data, size_t size) {
  return {const_cast<void*>(data), size};
}

}  // namespace

SegmentFiles::~SegmentFiles() {
  for (int fd : {fd_, directory_, lock_}) {
    if (fd >= 0) close(fd);
  }
}

Error SegmentFiles::failed(const std::string& what, const std::string& path) const {
  return Error(Code::kUnavailable, what + " " + path + ": " + std::strerror(errno));
}

Status SegmentFiles::open() {
  if (Status s = make_durable_directory(options_.directory); !s.ok()) return s;
  directory_ = ::open(options_.directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (directory_ < 0) return failed("opening", options_.directory);
  std::string lock = options_.directory + "/lock";
  lock_ = ::open(lock.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (lock_ < 0) return failed("opening", lock);
  if (flock(lock_, LOCK_EX | LOCK_NB) != 0) {
    return Error(Code::kUnavailable, "another running store uses " + options_.directory);
  }
  return {};
}

// Without this note, a journal whose newest segment was deleted would look complete.
Revision SegmentFiles::noted_newest() const {
  char digits[21] = {};
  if (pread(lock_, digits, sizeof digits - 1, 0) != sizeof digits - 1) return {};
  return Revision(std::strtoull(digits, nullptr, 10));
}

// Needs no sync, and may fail: a note that is out of date names an older segment.
void SegmentFiles::note_newest(Revision first) {
  std::string digits = fmt::format("{:020}", first.value());
  write_fully(lock_, {piece(digits.data(), digits.size())}, 0);
  newest_ = first;
}

// ---- recovery ----

struct SegmentFiles::Recovery {
  Revision applied, expected;  // `expected` is the next revision
  Chain chain;
  const Journal::Replay* replay;
  std::vector<Durable> durable;
  std::string gap_file;  // the place of the last gap
  size_t gap_offset = 0;
};

Status SegmentFiles::find_segments(std::vector<Segment>* segments) {
  std::error_code ec;
  for (const auto& item : fs::directory_iterator(options_.directory, ec)) {
    std::string name = item.path().filename(), path = item.path();
    uint64_t size = item.is_regular_file(ec) ? item.file_size(ec) : 0;
    auto number = segment_number(name);
    if (number) {
      segments->push_back({path, Revision(*number), Revision(), size});
    } else if (name.starts_with(kSparePrefix)) {
      unlink(path.c_str());  // it may be incomplete, and a new one is cheap
    }
  }
  if (ec) return Error(Code::kUnavailable, "reading " + options_.directory + ": " + ec.message());
  std::sort(segments->begin(), segments->end(),
            [](const auto& a, const auto& b) { return a.first < b.first; });
  return {};
}

Result<std::vector<Durable>> SegmentFiles::recover(Revision applied, const Chain& chain,
                                                   const Journal::Replay& replay) {
  std::vector<Segment> segments;
  if (Status s = find_segments(&segments); !s.ok()) return s.error();
  newest_ = noted_newest();
  lacks_end_ = segments.empty() ? applied > Revision() || newest_ > Revision()
                                : segments.back().first < newest_;
  Recovery r{applied, applied.next(), chain, &replay, {}, options_.directory, 0};
  for (size_t i = 0; i < segments.size(); ++i) {
    if (Status s = recover_segment(segments[i], i + 1 == segments.size(), &r); !s.ok())
      return s.error();
  }
  chain_ = r.chain;
  return std::move(r.durable);
}

Status SegmentFiles::recover_segment(const Segment& segment, bool is_last, Recovery* r) {
  auto image = FileImage::read(segment.path);
  if (!image.ok()) return image.error();
  ByteView file = (*image)->bytes();
  auto header = decode_segment_header(file);
  if (!header.ok()) return Error(Code::kInvalid, segment.path + " " + header.error().message);
  next_id_ = std::max(next_id_, header->id + 1);
  Segment found = segment;
  // It was being recycled when the machine stopped, and has no data.
  if (header->first != segment.first) {
    free_.push_back(found);
    return {};
  }
  if (header->first > r->expected &&
      !bus::is_jump(r->expected.value() - 1, header->first.value())) {
    return Error(
        Code::kInvalid,
        fmt::format("revision {} is missing: {} is damaged at offset {}, and {} continues at {}",
                    r->expected.value(), r->gap_file, r->gap_offset, segment.path,
                    header->first.value()));
  }
  size_t offset = kSegmentHeader;
  Revision next = header->first;
  found.last = Revision(next.value() - 1);
  auto frame = read_frame(file, header->id, offset);
  for (; frame && frame->header.first == next.value();
       frame = read_frame(file, header->id, offset)) {
    const FrameHeader& h = frame->header;
    found.last = Revision(h.last);
    next = found.last.next();
    if (found.last > r->applied) {
      JournalEntry entry{
          Revision(h.first), found.last, h.time_ns, {Payload(frame->body, *image)}, {}};
      auto records = (*r->replay)(entry);
      if (!records.ok()) {
        return Error(records.error().code, fmt::format("{} at offset {}: {}", segment.path, offset,
                                                       records.error().message));
      }
      for (ByteView record : *records) r->chain = chain_next(r->chain, record);
      r->durable.push_back({found.last, r->chain});
      r->expected = next;
    }
    if (found.last >= r->applied && frame->chain != r->chain) {
      return Error(Code::kInvalid,
                   fmt::format("{} at offset {}: the hash chain is broken: the journal and the "
                               "tables, or two parts of the journal, do not belong together",
                               segment.path, offset));
    }
    offset = frame->end;
  }
  r->gap_file = segment.path;
  r->gap_offset = offset;
  // A new segment may take the name of one that never got a frame. A release of the old one would
  // then delete or recycle acknowledged batches.
  if (offset == kSegmentHeader && segment.first >= r->expected) {
    never_used_.push_back(segment.path);
  } else {
    closed_.push_back(found);
  }
  return is_last ? check_tail(segment, file, header->id, offset) : Status();
}

// After the last valid frame, there may be remains of an unacknowledged group. But if a later frame
// was written when these bytes were already durable, they have been damaged since.
Status SegmentFiles::check_tail(const Segment& segment, ByteView file, uint64_t id,
                                size_t offset) const {
  auto later = find_later_group(file, id, offset);
  if (!later) return {};
  return Error(Code::kInvalid,
               fmt::format("{} is damaged at offset {}: sound batches up to revision {} follow",
                           segment.path, offset, later->header.last));
}

// ---- writing ----

Status SegmentFiles::write(std::span<const JournalEntry> group, std::vector<Durable>* durable) {
  static constexpr uint8_t kZeros[8] = {};
  std::deque<FrameHeader> headers;
  std::deque<Chain> chains;
  std::vector<iovec> pieces;
  uint64_t start = offset_;
  for (const JournalEntry& entry : group) {
    size_t body = 0;
    for (const Payload& part : entry.parts) body += part.size();
    // The frames of a segment are dense.
    bool jumps = entry.first != current_.last.next();
    if (fd_ < 0 || jumps || offset_ + frame_size(body) > current_.size) {
      if (fd_ >= 0 && !write_fully(fd_, std::move(pieces), start))
        return failed("writing", current_.path);
      pieces.clear();
      if (Status s = roll(entry.first, frame_size(body)); !s.ok()) return s;
      start = offset_;
    }
    for (ByteView record : entry.records) chain_ = chain_next(chain_, record);
    chains.push_back(chain_);
    headers.push_back(
        {0, 0, body, entry.first.value(), entry.last.value(), entry.time_ns, synced_});
    seal_frame(id_, entry, chain_, &headers.back());
    pieces.push_back(piece(&headers.back(), sizeof(FrameHeader)));
    for (const Payload& part : entry.parts) pieces.push_back(piece(part.data(), part.size()));
    pieces.push_back(piece(kZeros, padded(body) - body));
    pieces.push_back(piece(chains.back().data(), sizeof(Chain)));
    offset_ += frame_size(body);
    current_.last = entry.last;
    durable->push_back({entry.last, chain_});
  }
  if (stopped_) return Error(Code::kUnavailable, "the journal was closed");
  if (!write_fully(fd_, std::move(pieces), start)) return failed("writing", current_.path);
  return sync_current();
}

Status SegmentFiles::sync_current() {
  if (fdatasync(fd_) != 0) return failed("syncing", current_.path);
  synced_ = offset_;
  return {};
}

Status SegmentFiles::roll(Revision first, size_t needed) {
  if (fd_ >= 0) {
    if (Status s = sync_current(); !s.ok()) return s;
    close(fd_);
    fd_ = -1;
    std::lock_guard lock(mutex_);
    closed_.push_back(current_);
  }
  uint64_t size = std::max<uint64_t>(options_.segment_bytes, kSegmentHeader + needed);
  Result<std::string> taken = take_file(size);
  if (!taken.ok()) return taken.error();
  const std::string& spare = *taken;
  int fd = ::open(spare.c_str(), O_WRONLY | O_CLOEXEC);
  if (fd < 0) return failed("opening", spare);
  fd_ = fd;
  current_ = {
      options_.directory + "/" + fmt::format("{:020}", first.value()) + std::string(kSegmentSuffix),
      first, Revision(first.value() - 1), size};
  if (Status s = put_header(fd, spare, first); !s.ok()) return s;
  offset_ = synced_ = kSegmentHeader;
  // Not during recovery: until now the lock file may have named one of them as the newest.
  for (const std::string& path : std::exchange(never_used_, {})) {
    if (path != current_.path) unlink(path.c_str());
  }
  return {};
}

// Gives the file a new id, which invalidates all its frames at once. Returns the id when the header
// is durable.
std::optional<uint64_t> SegmentFiles::renew_header(int fd, Revision first) {
  uint64_t id = 0;
  {
    std::lock_guard lock(mutex_);
    id = next_id_++;
  }
  Buffer header = encode_segment_header({id, first});
  if (!write_fully(fd, {piece(header.data(), header.size())}, 0) || fdatasync(fd) != 0)
    return std::nullopt;
  return id;
}

// The header is durable before the file gets its name, and the name is durable before the first
// frame is acknowledged.
Status SegmentFiles::put_header(int fd, const std::string& path, Revision first) {
  std::optional<uint64_t> id = renew_header(fd, first);
  if (!id) return failed("writing", path);
  id_ = *id;
  if (rename(path.c_str(), current_.path.c_str()) != 0 || fsync(directory_) != 0) {
    return failed("naming", current_.path);
  }
  std::lock_guard lock(mutex_);
  note_newest(first);
  return {};
}

// ---- files ----

// Waits for a spare that is being created: a nearly full disk may have room for only one.
Result<std::string> SegmentFiles::take_file(uint64_t size) {
  if (std::string spare = spare_or_empty(size); !spare.empty()) return spare;
  std::lock_guard creating(creating_);
  if (std::string spare = spare_or_empty(size); !spare.empty()) return spare;
  return make_file(size);
}

std::string SegmentFiles::spare_or_empty(uint64_t size) {
  std::lock_guard lock(mutex_);
  auto fits =
      std::find_if(free_.begin(), free_.end(), [&](const Segment& s) { return s.size == size; });
  if (fits == free_.end()) return "";
  std::string path = fits->path;
  free_.erase(fits);
  return path;
}

Result<std::string> SegmentFiles::make_file(uint64_t size) {
  std::string path = options_.directory + "/" + std::string(kSparePrefix);
  {
    std::lock_guard lock(mutex_);
    path += std::to_string(next_spare_++);
  }
  int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (fd < 0) return failed("making", path);
  bool ok = write_zeros(fd, 0, size) && fsync(fd) == 0;
  Error error = failed("writing", path);
  close(fd);
  if (ok) return path;
  unlink(path.c_str());
  return error;
}

void SegmentFiles::close_segment(Revision scrub) {
  std::lock_guard lock(mutex_);
  scrub_to_ = std::max(scrub_to_, scrub);
  scrub_free_ = true;
  if (fd_ < 0) return;
  close(fd_);
  fd_ = -1;
  closed_.push_back(current_);
}

// Zeros the file except for its header. That is renewed first: after a crash, valid frames behind
// the zeros would look like damage.
bool SegmentFiles::zero(const Segment& segment) {
  int fd = ::open(segment.path.c_str(), O_WRONLY | O_CLOEXEC);
  if (fd < 0) return false;
  bool ok = renew_header(fd, segment.first) && write_zeros(fd, kSegmentHeader, segment.size) &&
            fdatasync(fd) == 0;
  close(fd);
  return ok;
}

void SegmentFiles::prepare() {
  std::lock_guard creating(creating_);
  {
    std::lock_guard lock(mutex_);
    if (stopped_ || !free_.empty()) return;
  }
  auto made = make_file(options_.segment_bytes);
  if (!made.ok()) return;  // write() will retry and report the error
  std::lock_guard lock(mutex_);
  free_.push_back({*made, Revision(), Revision(), options_.segment_bytes});
}

void SegmentFiles::release(Revision applied) {
  std::vector<Segment> superfluous, dirty;
  Revision scrubbed;
  {
    std::lock_guard lock(mutex_);
    if (stopped_) return;
    scrubbed = scrub_to_;
    if (std::exchange(scrub_free_, false)) dirty = std::exchange(free_, {});
    while (!closed_.empty() && closed_.front().last <= applied) {
      Segment segment = std::move(closed_.front());
      closed_.pop_front();
      bool keep =
          free_.size() + dirty.size() < options_.spares && segment.size == options_.segment_bytes;
      if (!keep && segment.first == newest_) note_newest({});
      if (keep && segment.first > scrub_to_) {
        free_.push_back(std::move(segment));
      } else {
        (keep ? dirty : superfluous).push_back(std::move(segment));
      }
    }
  }
  for (const Segment& segment : superfluous) {
    if (segment.first <= scrubbed) zero(segment);
    unlink(segment.path.c_str());
  }
  for (Segment& segment : dirty) {
    if (!zero(segment)) {
      unlink(segment.path.c_str());
      continue;
    }
    std::lock_guard lock(mutex_);
    free_.push_back(std::move(segment));
  }
}

}  // namespace kubus::store
