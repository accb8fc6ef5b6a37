#include <fcntl.h>
#include <unistd.h>
#include <zstd.h>

#include <algorithm>
#include <cerrno>

#include "bus/jumps.h"
#include "schemas/lib/base/strings.h"
#include "services/history/records/file/block.h"
#include "services/history/records/file/crc32c.h"

namespace kubus::archive {
namespace {

class Reader final : public FileReader {
 public:
  explicit Reader(std::string path) : path_(std::move(path)) {}
  ~Reader() override {
    if (fd_ >= 0) ::close(fd_);
  }

  Status begin() {
    fd_ = ::open(path_.c_str(), O_RDONLY | O_CLOEXEC);
    if (fd_ < 0)
      return Error(Code::kUnavailable, "cannot read " + path_ + ": " + std::strerror(errno));
    Buffer magic(sizeof(kMagic));
    Status read = get(magic.data(), magic.size());
    if (!read || std::memcmp(magic.data(), kMagic, sizeof(kMagic)) != 0)
      return Error(Code::kInvalid, path_ + " is neither a backup nor an export");
    digest_.add(magic);
    auto block = read_block();
    if (!block) return block.error();
    if (type_ != BlockType::kHeader) return bad("the header is missing");
    return take_header(block->view());
  }

  const FileHeader& header() const override { return header_; }
  const FileTrailer& trailer() const override { return trailer_; }

  Result<Payload> next() override {
    if (over_) return Payload();
    auto block = read_block();
    if (!block) return block;
    Status taken;
    if (type_ == BlockType::kEntries) {
      taken = check_entries(block->view());
    } else if (type_ == BlockType::kTrailer) {
      taken = take_trailer(block->view());
      block = Payload();
    } else {
      taken = bad("unknown block type");
    }
    return taken ? block : Result<Payload>(taken.error());
  }

 private:
  Error bad(const std::string& what) const {
    return Error(Code::kInvalid, path_ + ": offset " + std::to_string(block_at_) + ": " + what);
  }

  // Returns an error if the file ends before that.
  Status get(uint8_t* to, size_t size) {
    for (size_t have = 0; have < size;) {
      ssize_t n = ::read(fd_, to + have, size - have);
      if (n < 0 && errno == EINTR) continue;
      if (n < 0)
        return Error(Code::kUnavailable, "cannot read " + path_ + ": " + std::strerror(errno));
      if (n == 0) return bad("the file is truncated");
      have += static_cast<size_t>(n);
      offset_ += static_cast<uint64_t>(n);
    }
    return {};
  }

  Result<Payload> read_block() {
    block_at_ = offset_;
    BlockHeader header;
    auto* fields = reinterpret_cast<uint8_t*>(&header);
    if (Status s = get(fields, sizeof(header)); !s) return s.error();
    if (header.stored > kMaxBlock || header.size > kMaxBlock || header.flags > kCompressed)
      return bad("the block's header is malformed");
    Buffer stored(header.stored);
    if (Status s = get(stored.data(), stored.size()); !s) return s.error();
    if (crc32c(crc32c(0, {fields, kCrcAt}), stored) != header.crc)
      return bad("the block is damaged: its checksum doesn't match");
    type_ = static_cast<BlockType>(header.type);
    before_ = type_ == BlockType::kTrailer ? digest_.so_far() : Hash();
    digest_.add({fields, sizeof(header)});
    digest_.add(stored);
    if ((header.flags & kCompressed) == 0) return Payload(std::move(stored));
    Buffer whole(header.size);
    size_t n = ZSTD_decompress(whole.data(), whole.size(), stored.data(), stored.size());
    if (ZSTD_isError(n) != 0 || n != whole.size()) return bad("the block can't be decompressed");
    if (type_ == BlockType::kHeader) {
      constexpr size_t kSkippableHeader = 8;
      size_t first = ZSTD_findFrameCompressedSize(stored.data(), stored.size());
      if (ZSTD_isError(first) == 0 && first + kSkippableHeader < stored.size())
        header_.settings = as_text(ByteView(stored).subspan(first + kSkippableHeader));
    }
    return Payload(std::move(whole));
  }

  Status take_header(ByteView body) {
    uint32_t format = 0, flags = 0;
    uint64_t base = 0, to = 0, from = 0;
    uint16_t size = 0;
    if (!take_raw(&body, &format)) return bad("the header is too short");
    if (format == 0 || format > kFileFormat)
      return bad("the file has format " + std::to_string(format) + "; this program reads up to " +
                 std::to_string(kFileFormat));
    bool whole = take_raw(&body, &flags) && take_raw(&body, &base) && take_raw(&body, &to) &&
                 take_raw(&body, &from) && take_raw(&body, &header_.time_ns) &&
                 take_raw(&body, &header_.chain) && take_raw(&body, &size) &&
                 (format == kFileFormat ? body.size() >= size : body.size() == size);
    if (!whole || base > to) return bad("the header is malformed");
    header_.cluster = as_text(body.first(size));
    std::string_view scope = as_text(body.subspan(size));
    header_.ns = take_until(&scope, ',');
    while (!scope.empty()) header_.resources.emplace(take_until(&scope, ','));
    header_.with_attachments = (flags & kWithAttachments) != 0;
    header_.base = Revision(base);
    header_.to = Revision(to);
    header_.from = Revision(from);
    header_.with_secrets = (flags & kWithSecrets) != 0;
    header_.old_changes = format == kOldChangesFileFormat || (flags & kWithOldChanges) != 0;
    header_.redacted = (flags & kRedacted) != 0;
    return {};
  }

  Status check_entries(ByteView block) {
    Entries entries(block);
    while (auto entry = entries.next()) {
      uint64_t r = entry->revision, base = header_.base.value();
      if (entry->what == Entry::Secret::kPurgeMark && header_.old_changes) continue;
      if (entry->what == Entry::Secret::kAttachment && header_.with_attachments) continue;
      const bool is_excerpt = !header_.ns.empty();
      if (is_excerpt != (entry->what == Entry::Secret::kEvent) ||
          entry->what == Entry::Secret::kAttachment)
        return bad("a misplaced entry");
      if (!entry->is_record() && !is_excerpt) {
        if (!header_.old_changes || r > base || r <= last_old_)
          return bad("a misplaced old change");
        last_old_ = r;
        continue;
      }
      bool sound = r <= base || is_excerpt ? r > last_ && r <= header_.to.value()
                                           : bus::can_follow(std::max(last_, base), r);
      if (!sound) {
        return bad("revision " + std::to_string(entry->revision) + " follows revision " +
                   std::to_string(last_));
      }
      last_ = entry->revision;
      ++count_;
    }
    return entries.bad() ? Status(bad("a malformed entry")) : Status();
  }

  Status take_trailer(ByteView body) {
    uint64_t last = 0;
    Hash digest{};
    bool whole = take_raw(&body, &trailer_.count) && take_raw(&body, &last) &&
                 take_raw(&body, &trailer_.chain) && take_raw(&body, &digest) && body.empty();
    if (!whole) return bad("the trailer is malformed");
    trailer_.last = Revision(last);
    if (digest != before_) return bad("the file was altered: its digest doesn't match");
    if (trailer_.count != count_ || last != std::max(last_, header_.base.value()))
      return bad("the trailer doesn't match the entries");
    uint8_t more = 0;
    if (::read(fd_, &more, 1) != 0) return bad("there is data after the end");
    over_ = true;
    return {};
  }

  std::string path_;
  int fd_ = -1;
  uint64_t offset_ = 0, block_at_ = 0;
  BlockType type_ = BlockType::kHeader;
  FileHeader header_;
  FileTrailer trailer_;
  Sha256 digest_;
  Hash before_{};  // of the bytes before the trailer
  uint64_t last_ = 0, last_old_ = 0, count_ = 0;
  bool over_ = false;
};

}  // namespace

Result<std::unique_ptr<FileReader>> FileReader::open(const std::string& path) {
  auto reader = std::make_unique<Reader>(path);
  if (Status s = reader->begin(); !s) return s.error();
  return std::unique_ptr<FileReader>(std::move(reader));
}

}  // namespace kubus::archive
