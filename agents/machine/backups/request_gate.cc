#include "agents/machine/backups/request_gate.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>
#include <vector>

#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/strings.h"

namespace kubus::machine {
namespace {

constexpr size_t kFrameHeaderBytes = 9, kTypeAt = 3, kFlagsAt = 4;
constexpr size_t kMaxHeaderBytes = 8 << 10;  // half of the smallest limit for a frame

uint8_t byte_at(std::string_view bytes, size_t at) {
  return static_cast<uint8_t>(bytes[at]);
}

size_t length_of_frame(std::string_view header) {
  return byte_at(header, 0) << 16 | byte_at(header, 1) << 8 | byte_at(header, 2);
}

uint32_t stream_of_frame(std::string_view header) {
  uint32_t out = 0;
  for (size_t at = kFlagsAt + 1; at < kFrameHeaderBytes; ++at) out = out << 8 | byte_at(header, at);
  return out;
}

// Appends a string of HPACK, without Huffman's code.
void append_hpack_string(std::string_view text, std::string* out) {
  constexpr size_t kPrefix = 127, kMore = 128;
  *out += static_cast<char>(std::min(text.size(), kPrefix));
  if (text.size() >= kPrefix) {
    size_t rest = text.size() - kPrefix;
    for (; rest >= kMore; rest /= kMore) *out += static_cast<char>(kMore + rest % kMore);
    *out += static_cast<char>(rest);
  }
  out->append(text);
}

}  // namespace

bool is_repository_request(std::string_view method, std::string_view path, bool writes) {
  constexpr std::array<std::string_view, 4> kFolders = {"data", "index", "locks", "snapshots"};
  constexpr size_t kIdDigits = 64;
  bool reads = method == "GET" || method == "HEAD";
  if (!reads && !(writes && (method == "POST" || method == "DELETE"))) return false;
  std::vector<std::string_view> parts = split_text(path, '/');
  if (parts.size() < 2 || parts.size() > 3 || !parts[0].empty()) return false;
  std::string_view folder = parts[1];
  if (parts.size() == 2) {
    // restic requests a missing file to learn that rclone is ready.
    constexpr std::string_view kProbe = "file-";
    bool probe = folder.starts_with(kProbe) &&
                 folder.find_first_not_of("0123456789", kProbe.size()) == folder.npos;
    return reads && (probe || folder == "config");
  }
  if (std::ranges::count(kFolders, folder) == 0 && !(reads && folder == "keys")) return false;
  return is_hex(parts[2], kIdDigits) || (reads && parts[2].empty());
}

RequestGate::RequestGate(bool writes)
    : writes_(writes),
      inflater_(nullptr, nghttp2_hd_inflate_del),
      unchecked_(NGHTTP2_CLIENT_MAGIC_LEN),
      frame_size_(kFrameHeaderBytes) {
  nghttp2_hd_inflater* inflater = nullptr;
  refused_ = nghttp2_hd_inflate_new(&inflater) != 0;
  inflater_.reset(inflater);
}

Status RequestGate::pass(std::string_view bytes, std::string* out) {
  while (!refused_ && !bytes.empty()) {
    std::string_view part =
        bytes.substr(0, unchecked_ > 0 ? unchecked_ : frame_size_ - frame_.size());
    bytes.remove_prefix(part.size());
    if (unchecked_ > 0) {
      unchecked_ -= part.size();
      out->append(part);
    } else if (frame_.append(part).size() == frame_size_) {
      refused_ = !on_frame(out);
    }
  }
  if (!refused_) return {};
  return Error(Code::kForbidden, "the node has sent a request that isn't one of restic's");
}

void RequestGate::note_answer(std::string_view bytes) {
  while (!bytes.empty()) {
    size_t count = std::min(
        bytes.size(), answer_rest_ > 0 ? answer_rest_ : kFrameHeaderBytes - answer_header_.size());
    if (answer_rest_ > 0)
      answer_rest_ -= count;
    else
      answer_header_.append(bytes.substr(0, count));
    bytes.remove_prefix(count);
    if (answer_header_.size() < kFrameHeaderBytes) continue;
    std::string header = std::exchange(answer_header_, {});
    answer_rest_ = length_of_frame(header);
    uint8_t type = byte_at(header, kTypeAt);
    bool ends = (type == NGHTTP2_DATA || type == NGHTTP2_HEADERS) &&
                (byte_at(header, kFlagsAt) & NGHTTP2_FLAG_END_STREAM) != 0;
    if (ends || type == NGHTTP2_RST_STREAM) open_.erase(stream_of_frame(header));
  }
}

bool RequestGate::on_frame(std::string* out) {
  constexpr size_t kMaxOpenRequests = 1000;  // restic has a handful
  size_t length = length_of_frame(frame_);
  uint8_t type = byte_at(frame_, kTypeAt), flags = byte_at(frame_, kFlagsAt);
  if (type == NGHTTP2_HEADERS && open_.size() < kMaxOpenRequests)
    open_.insert(stream_of_frame(frame_));
  if (type == NGHTTP2_RST_STREAM) open_.erase(stream_of_frame(frame_));
  if ((type == NGHTTP2_CONTINUATION) == first_.empty() || type == NGHTTP2_PUSH_PROMISE)
    return false;
  if (type != NGHTTP2_HEADERS && type != NGHTTP2_CONTINUATION) {
    out->append(std::exchange(frame_, {}));
    unchecked_ = length;
    return true;
  }
  if (block_.size() + length > kMaxHeaderBytes) return false;
  frame_size_ = kFrameHeaderBytes + length;
  if (frame_.size() < frame_size_) return true;
  // restic's client uses neither.
  if ((flags & (NGHTTP2_FLAG_PADDED | NGHTTP2_FLAG_PRIORITY)) != 0) return false;
  if (first_.empty()) first_ = frame_.substr(0, kFrameHeaderBytes);
  block_.append(frame_, kFrameHeaderBytes);
  frame_.clear();
  frame_size_ = kFrameHeaderBytes;
  return (flags & NGHTTP2_FLAG_END_HEADERS) == 0 || on_header_block(out);
}

bool RequestGate::on_header_block(std::string* out) {
  std::string block = std::exchange(block_, {}), header = std::exchange(first_, {}), encoded;
  std::vector<std::string> methods, paths;
  std::string_view rest = block;
  for (int state = 0; (state & NGHTTP2_HD_INFLATE_FINAL) == 0;) {
    nghttp2_nv field;
    state = 0;
    auto used =
        nghttp2_hd_inflate_hd2(inflater_.get(), &field, &state,
                               reinterpret_cast<const uint8_t*>(rest.data()), rest.size(), 1);
    if (used < 0 || (used == 0 && state == 0)) return false;
    rest.remove_prefix(static_cast<size_t>(used));
    if ((state & NGHTTP2_HD_INFLATE_EMIT) == 0) continue;
    std::string_view name(reinterpret_cast<const char*>(field.name), field.namelen);
    std::string_view value(reinterpret_cast<const char*>(field.value), field.valuelen);
    if (name == ":method") methods.emplace_back(value);
    if (name == ":path") paths.emplace_back(value);
    encoded += '\0';  // a literal that enters no table
    append_hpack_string(name, &encoded);
    append_hpack_string(value, &encoded);
    if (encoded.size() > kMaxHeaderBytes) return false;
  }
  nghttp2_hd_inflate_end_headers(inflater_.get());
  if (methods.size() != 1 || paths.size() != 1 ||
      !is_repository_request(methods[0], paths[0], writes_))
    return false;
  header[0] = 0;
  header[1] = static_cast<char>(encoded.size() >> 8);
  header[2] = static_cast<char>(encoded.size());
  header[kFlagsAt] = static_cast<char>((byte_at(header, kFlagsAt) & NGHTTP2_FLAG_END_STREAM) |
                                       NGHTTP2_FLAG_END_HEADERS);
  out->append(header).append(encoded);
  return true;
}

}  // namespace kubus::machine
