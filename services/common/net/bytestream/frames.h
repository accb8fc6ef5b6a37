// The frames of a stream, one ZeroMQ message each. Numbers are little-endian.
//
//   1 open    credit u32, ticket       the first of the connecting end
//   2 opened  credit u32               the serving end is ready
//   3 data    channel u8, bytes
//   4 close   channel u8
//   5 credit  u32                      bytes that the other end may send in addition
//   6 end     code u8 (0: success), exit code i32, message
//   7 ping
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "services/common/net/bytestream/stream.h"

namespace kubus::stream {

enum class FrameType : uint8_t { kOpen = 1, kOpened, kData, kClose, kCredit, kEnd, kPing };

constexpr size_t kMaxFrameBytes = 64 << 10;
// Credit that a data frame uses beyond its bytes: bounds the number of small frames too.
constexpr size_t kFrameCost = 64;

struct Frame {
  FrameType type = FrameType::kPing;
  Channel channel = Channel::kIn;
  uint32_t credit = 0;
  std::string_view bytes;  // the data, or the ticket of an open frame
  End end;
};

std::string open_frame(std::string_view ticket, uint32_t credit);
std::string opened_frame(uint32_t credit);
std::string data_frame(Channel channel, std::string_view bytes);
std::string close_frame(Channel channel);
std::string credit_frame(uint32_t credit);
std::string end_frame(const End& end);
std::string ping_frame();

// Returns nullopt for a malformed frame.
std::optional<Frame> parse_frame(std::string_view message);

}  // namespace kubus::stream
