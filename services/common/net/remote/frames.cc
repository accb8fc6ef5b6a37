#include "services/common/net/remote/frames.h"

#include <array>

namespace kubus::remote {
namespace {

constexpr size_t kNumberAt = 1, kLengthAt = 5, kHeaderBytes = 9;

void append_u32(uint32_t n, std::string* out) {
  for (size_t i = 0; i < sizeof n; ++i) *out += static_cast<char>(n >> (8 * i));
}

uint32_t u32_at(std::string_view bytes, size_t at) {
  uint32_t n = 0;
  for (size_t i = 0; i < sizeof n; ++i)
    n |= static_cast<uint32_t>(static_cast<uint8_t>(bytes[at + i])) << (8 * i);
  return n;
}

std::string_view take_up_to(size_t bytes, std::string_view* from) {
  std::string_view out = from->substr(0, bytes);
  from->remove_prefix(out.size());
  return out;
}

}  // namespace

std::string write_frame(FrameType type, uint32_t number, std::string_view body) {
  std::string out;
  out.reserve(kHeaderBytes + body.size());
  out += static_cast<char>(type);
  append_u32(number, &out);
  append_u32(static_cast<uint32_t>(body.size()), &out);
  out.append(body);
  return out;
}

bool FrameReader::add(std::string_view part, const std::function<void(Frame)>& handler) {
  for (;;) {
    header_.append(take_up_to(kHeaderBytes - header_.size(), &part));
    if (header_.size() < kHeaderBytes) return true;
    size_t length = u32_at(header_, kLengthAt);
    if (length > kMaxBodyBytes) return false;
    ByteView more = as_bytes(take_up_to(length - body_.size(), &part));
    body_.insert(body_.end(), more.begin(), more.end());
    if (body_.size() < length) return true;
    Frame frame{static_cast<FrameType>(header_[0]), u32_at(header_, kNumberAt),
                Payload(std::exchange(body_, {}))};
    header_.clear();
    handler(std::move(frame));
  }
}

std::optional<bus::LaneId> lane_of_pattern(const bus::Subjects& subjects,
                                           std::string_view pattern) {
  size_t prefix = subjects.events_of({}).str().size() - 1;  // without the wildcard
  std::string_view rest = pattern.substr(std::min(prefix, pattern.size()));
  bus::LaneId lane;
  for (std::string* field : std::array{&lane.group, &lane.resource, &lane.ns, &lane.name}) {
    std::optional<std::string> text = bus::unescape_token(take_up_to(rest.find('.'), &rest));
    if (!text) break;  // a wildcard, or a fault that the comparison below finds
    if (text->size() > kMaxNameBytes) return std::nullopt;
    *field = *std::move(text);
    take_up_to(1, &rest);
  }
  if (subjects.events_of(lane).str() != pattern) return std::nullopt;
  return lane;
}

}  // namespace kubus::remote
