#include "agents/kubelet/stream/log_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "agents/kubelet/logs/log_keeper.h"

namespace kubus::kubelet {
namespace {

constexpr size_t kTailChunk = 64 << 10;

uint64_t inode_of(int descriptor, int64_t* size = nullptr) {
  struct stat info {};
  if (::fstat(descriptor, &info) != 0) return 0;
  if (size) *size = info.st_size;
  return info.st_ino;
}

std::string read_range(int descriptor, int64_t begin, int64_t end) {
  std::string out(static_cast<size_t>(end - begin), '\0');
  size_t n = 0;
  while (n < out.size()) {
    ssize_t got =
        ::pread(descriptor, out.data() + n, out.size() - n, begin + static_cast<off_t>(n));
    if (got <= 0) break;
    n += static_cast<size_t>(got);
  }
  out.resize(n);
  return out;
}

// Returns the offset of the first entry after that time, or `size`. Of most chunks it parses only
// the last time.
int64_t offset_after(int descriptor, int64_t size, int64_t time_ns) {
  auto is_later = [&](std::string_view entry) {
    const auto parsed = parse_log_entry(entry.substr(0, entry.find('\n')));
    return parsed && parse_log_time(parsed->time).value_or(0) > time_ns;
  };
  for (int64_t begin = 0; begin < size;) {
    int64_t end = std::min(size, begin + static_cast<int64_t>(kTailChunk));
    std::string chunk = read_range(descriptor, begin, end);
    size_t last = chunk.rfind('\n');
    if (last == std::string::npos) {
      if (is_later(chunk)) return begin;
      begin = end;
      continue;
    }
    std::string_view entries(chunk.data(), last);
    if (is_later(entries.substr(entries.rfind('\n') + 1))) {
      size_t at = 0;
      while (!is_later(entries.substr(at))) at = entries.find('\n', at) + 1;
      return begin + static_cast<int64_t>(at);
    }
    begin += static_cast<int64_t>(last + 1);
  }
  return size;
}

}  // namespace

Result<LogFiles> LogFiles::open(const std::string& path) {
  LogFiles out(path);
  Status last = Error(Code::kNotFound, "there is no log at " + path);
  for (const std::string& one : log_files_of(path)) last = out.add(one);
  if (out.files_.empty()) return last.error();
  return out;
}

Status LogFiles::add(const std::string& path) {
  int descriptor = ::open(resolve_log(path).c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
  if (descriptor < 0) return Error(Code::kNotFound, "there is no log at " + path);
  std::shared_ptr<const int> owned(new int(descriptor), [](const int* d) {
    ::close(*d);
    delete d;
  });
  uint64_t inode = inode_of(descriptor);
  for (const File& f : files_) {
    if (f.inode == inode) return {};  // renamed while the directory was read
  }
  files_.push_back({std::move(owned), inode});
  return {};
}

Status LogFiles::end_at(int64_t time_ns) {
  for (size_t i = 0; i < files_.size(); ++i) {
    int64_t size = 0;
    inode_of(*files_[i].descriptor, &size);
    files_[i].end = offset_after(*files_[i].descriptor, size, time_ns);
    if (files_[i].end == size) continue;
    if (i == 0 && files_[i].end == 0 && files_.size() > 1)
      return Error(Code::kNotFound, "the log was rotated, and its oldest line is of a later time");
    files_.resize(i + 1);
  }
  return {};
}

void LogFiles::seek_tail(int64_t lines) {
  TailCounter counter(lines);
  for (size_t i = files_.size(); i-- > 0;) {
    int64_t end = 0;
    inode_of(*files_[i].descriptor, &end);
    end = std::min(end, files_[i].end);
    for (int64_t size = kTailChunk; end > 0;) {
      int64_t begin = std::max<int64_t>(0, end - size);
      std::string chunk = read_range(*files_[i].descriptor, begin, end);
      size_t first = begin == 0 ? 0 : chunk.find('\n') + 1;
      // No entry starts in it: a larger chunk is needed.
      if (begin > 0 && (first == 0 || first == chunk.size())) {
        size *= 2;
        continue;
      }
      size = kTailChunk;
      if (auto found = counter.feed(std::string_view(chunk).substr(first))) {
        at_ = i;
        offset_ = begin + static_cast<int64_t>(first + *found);
        return;
      }
      end = begin + static_cast<int64_t>(first);
    }
  }
}

std::string LogFiles::read_before(size_t most) const {
  int64_t begin = std::max<int64_t>(0, offset_ - static_cast<int64_t>(most));
  return read_range(*files_[at_].descriptor, begin, offset_);
}

bool LogFiles::read(size_t most, std::string* out) {
  size_t before = out->size();
  out->resize(before + most);
  ssize_t got = 0;
  while (true) {
    size_t wanted = std::min(most, static_cast<size_t>(files_[at_].end - offset_));
    got = ::pread(*files_[at_].descriptor, out->data() + before, wanted, offset_);
    if (got > 0 || at_ + 1 == files_.size()) break;
    ++at_;
    offset_ = 0;
  }
  size_t n = got > 0 ? static_cast<size_t>(got) : 0;
  out->resize(before + n);
  offset_ += static_cast<int64_t>(n);
  return n > 0;
}

bool LogFiles::follow_rotation() {
  if (files_.back().end != INT64_MAX) return false;
  struct stat info {};
  if (::stat(path_.c_str(), &info) != 0 || info.st_ino == files_.back().inode) return false;
  size_t before = files_.size();
  if (!add(path_) || files_.size() == before) return false;
  // Drops files that were read to their end.
  if (at_ > 0) {
    files_.erase(files_.begin(), files_.begin() + static_cast<std::ptrdiff_t>(at_));
    at_ = 0;
  }
  return true;
}

}  // namespace kubus::kubelet
