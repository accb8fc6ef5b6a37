#include "agents/images/file_answer.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "services/common/kinds/registry/relay.h"

namespace kubus::images {
namespace {

constexpr const char* kType = "application/octet-stream";
constexpr size_t kPieceBytes = 256 << 10;

class FileAnswer : public std::enable_shared_from_this<FileAnswer> {
 public:
  FileAnswer(std::shared_ptr<http::Exchange> exchange, int file, uint64_t begin, uint64_t end)
      : exchange_(std::move(exchange)), file_(file), at_(begin), end_(end) {}
  ~FileAnswer() { ::close(file_); }
  FileAnswer(const FileAnswer&) = delete;

  void send() {
    exchange_->on_room([self = shared_from_this()] { self->send(); });
    while (at_ < end_ && exchange_->queued_bytes() < kMaxQueuedBytes) {
      Buffer piece(std::min<uint64_t>(kPieceBytes, end_ - at_));
      ssize_t n = ::pread(file_, piece.data(), piece.size(), static_cast<off_t>(at_));
      if (n <= 0) return exchange_->on_room(nullptr);  // the client notices the missing end
      piece.resize(static_cast<size_t>(n));
      at_ += static_cast<uint64_t>(n);
      exchange_->write(Payload(std::move(piece)));
    }
    if (at_ < end_) return;
    exchange_->on_room(nullptr);
    exchange_->finish();
  }

 private:
  std::shared_ptr<http::Exchange> exchange_;
  int file_;
  uint64_t at_, end_;
};

}  // namespace

void answer_with_file(std::shared_ptr<http::Exchange> exchange, const std::string& path,
                      Range range, http::Headers headers) {
  int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  struct stat info {};
  if (file < 0 || ::fstat(file, &info) != 0) {
    if (file >= 0) ::close(file);
    return exchange->respond(404, "text/plain", "no such file\n");
  }
  auto size = static_cast<uint64_t>(info.st_size);
  if (range.tail > 0) range.first = size - std::min(range.tail, size);
  uint64_t end = range.last && *range.last < size ? *range.last + 1 : size;
  auto answer = std::make_shared<FileAnswer>(exchange, file, range.first, end);
  std::string total = std::to_string(size);
  if (!range.whole() && range.first >= size)
    return exchange->respond(416, "text/plain", "", {{"Content-Range", "bytes */" + total}});
  if (exchange->request().method == "HEAD") {
    headers.emplace_back("Content-Length", total);
    return exchange->respond(200, kType, "", std::move(headers));
  }
  if (!range.whole())
    headers.emplace_back("Content-Range", "bytes " + std::to_string(range.first) + "-" +
                                              std::to_string(end - 1) + "/" + total);
  headers.emplace_back("Content-Length", std::to_string(end - range.first));
  exchange->limit_pauses();
  exchange->start_stream(range.whole() ? 200 : 206, kType, std::move(headers));
  answer->send();
}

}  // namespace kubus::images
