// The messages of members and machines, as values. Decoders verify, and return nullopt for
// malformed ones. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "agents/machine/state/control_plane.h"
#include "schemas/bus/members_generated.h"
#include "schemas/lib/base/bytes.h"

namespace kubus::machine {

struct ListedMember {
  uint64_t id = 0;
  std::string name;
  bool votes = false;
};

// The fields are those of schemas/bus/members.fbs and machines.fbs.
struct MemberStatus {
  std::string name;
  uint64_t id = 0, generation = 0, term = 0, revision = 0;
  wire::MemberRole role{};
  std::string leader;
  std::vector<ListedMember> members;
  bool members_settled = false, copying = false, impaired = false;

  const ListedMember* find(const std::string& member) const;
};

struct StreamSetting {
  uint64_t changed = 0;
  bool enabled = false;
  uint64_t max_bytes = 0;
  uint64_t deleted = 0;
  friend auto operator<=>(const StreamSetting&,
                          const StreamSetting&) = default;  // later is greater
};

struct MachineStatus {
  PlaneMachine machine;
  std::string release, programs, settings;
  std::vector<uint64_t> keys;
  StreamSetting stream = {};
  std::string authentication = {};
};

struct KeyFile {
  std::string text;
  std::vector<uint64_t> replaces;
};

// See schemas/bus/rotation.fbs.
struct RotationMessage {
  std::string machine, sender_key, machine_key = {};
  Buffer body = {};
  bool reads_tables = true;
};

std::optional<MemberStatus> decode_member_status(ByteView bytes);
std::optional<MachineStatus> decode_machine_status(ByteView bytes);
std::optional<MachineList> decode_machine_list(ByteView bytes);
std::optional<Buffer> decode_proof(ByteView machine_list);
std::optional<KeyFile> decode_key_file(ByteView bytes);
std::optional<RotationMessage> decode_rotation_message(ByteView bytes);

Buffer encode(const MachineStatus& status);
Buffer encode(const MachineList& list, const Buffer& proof);
Buffer encode(const KeyFile& file);
Buffer encode(const RotationMessage& message);
Buffer encode_removal(const std::string& member);

}  // namespace kubus::machine
