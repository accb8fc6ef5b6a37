// The frames between the CLI and a gateway, inside one WebSocket. A frame is a type (u8), a number
// (u32), the length of its body (u32) and the body. Numbers are little-endian. The boundaries of
// the WebSocket's messages have no meaning.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "bus/subjects.h"
#include "schemas/lib/base/bytes.h"

namespace kubus::remote {

constexpr const char* kPath = "/kubus/bus";
constexpr const char* kProtocol = "v1.bus.kubus.io";

// The client chooses the numbers of lanes, usage requests and streams. Unknown types are ignored.
enum class FrameType : uint8_t {
  kHello = 1,  // from the gateway, first: {"cluster": …, "user": …, "release": …}
  kRequest,    // to the gateway: a wire::Request
  kReplies,    // from the gateway: a wire::Replies
  kFollow,     // to the gateway: the pattern of a lane's events
  kUnfollow,   // to the gateway
  kFollowing,  // from the gateway: all later events of the lane will arrive
  kEvent,      // from the gateway: a wire::Event
  kRefused,    // from the gateway: the lane has ended, with this message
  kUsage,   // to the gateway: {"node": …, "scope": …}; from it: statistics, or {"error": …}
  kStream,  // both ways: a frame of a byte stream (bytestream/frames.h)
  kFollowFiltered,  // to the gateway: the namespace of a filtered lane, or "*"
  kChanged,         // from the gateway: the filtered lane may have new events; also at the start
};

// With a filtered lane's namespace, the pattern that gets an empty message for each kChanged.
// Gateways of earlier releases send none.
constexpr std::string_view kChangesPrefix = "changes.";

// As large as a message of the bus, with room for a longer id.
constexpr size_t kMaxBodyBytes = (4 << 20) + (128 << 10);
// Limits the texts from which the gateway builds subjects.
constexpr size_t kMaxNameBytes = 253;

struct Frame {
  FrameType type = FrameType::kHello;
  uint32_t number = 0;
  Payload body;  // aligned for FlatBuffers
};

std::string write_frame(FrameType type, uint32_t number, std::string_view body = {});

// Joins the parts of a connection into frames. Holds up to one frame.
class FrameReader {
 public:
  // Calls `handler` for each complete frame. Returns false from the first frame that is too large.
  bool add(std::string_view part, const std::function<void(Frame)>& handler);
  bool inside_frame() const { return !header_.empty(); }

 private:
  std::string header_;
  Buffer body_;
};

// The inverse of Subjects::events_of(). Returns nullopt for the lanes of nodes and other patterns.
std::optional<bus::LaneId> lane_of_pattern(const bus::Subjects& subjects, std::string_view pattern);

}  // namespace kubus::remote
