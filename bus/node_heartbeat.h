// What a kubelet publishes on Subjects::heartbeat("node", NAME): see schemas/bus/heartbeat.fbs.
#pragma once

#include <chrono>
#include <cstdint>

#include "schemas/bus/heartbeat_generated.h"
#include "schemas/lib/base/bytes.h"

namespace kubus::bus {

inline constexpr std::chrono::seconds kNodeHeartbeatInterval{1};

enum class NodeHeartbeat : uint8_t { kOfOlderRelease, kStarting, kRunning, kStopping };

inline Buffer encode_node_heartbeat(bool starting, bool stopping = false) {
  flatbuffers::FlatBufferBuilder b;
  b.Finish(wire::CreateNodeHeartbeat(b, starting, stopping));
  return {b.GetBufferPointer(), b.GetBufferPointer() + b.GetSize()};
}

// A message that can't be read counts as an empty one.
inline NodeHeartbeat decode_node_heartbeat(ByteView bytes) {
  flatbuffers::Verifier verifier(bytes.data(), bytes.size());
  if (!verifier.VerifyBuffer<wire::NodeHeartbeat>(nullptr)) return NodeHeartbeat::kOfOlderRelease;
  const auto* heartbeat = flatbuffers::GetRoot<wire::NodeHeartbeat>(bytes.data());
  if (heartbeat->stopping()) return NodeHeartbeat::kStopping;
  return heartbeat->starting() ? NodeHeartbeat::kStarting : NodeHeartbeat::kRunning;
}

}  // namespace kubus::bus
