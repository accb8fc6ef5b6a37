#include "agents/machine/members/messages.h"

#include <algorithm>
#include <cstring>

#include "schemas/bus/machines_generated.h"
#include "schemas/bus/rotation_generated.h"
#include "schemas/lib/base/strings.h"

namespace kubus::machine {
namespace {

using flatbuffers::FlatBufferBuilder;

// Calls `convert` with a verified and aligned copy of the message.
template <class Table, class Convert>
auto decode(ByteView bytes, Convert convert)
    -> std::optional<std::invoke_result_t<Convert, const Table&>> {
  Buffer aligned(bytes.begin(), bytes.end());
  flatbuffers::Verifier verifier(aligned.data(), aligned.size());
  if (!verifier.VerifyBuffer<Table>(nullptr)) return std::nullopt;
  return convert(*flatbuffers::GetRoot<Table>(aligned.data()));
}

template <class Table>
Buffer finish(FlatBufferBuilder& b, flatbuffers::Offset<Table> root) {
  b.Finish(root);
  return {b.GetBufferPointer(), b.GetBufferPointer() + b.GetSize()};
}

// The verifier doesn't check that they are aligned.
std::vector<uint64_t> ids_of(const flatbuffers::Vector<uint64_t>* ids) {
  std::vector<uint64_t> out(ids ? ids->size() : 0);
  if (!out.empty()) std::memcpy(out.data(), ids->Data(), out.size() * sizeof(uint64_t));
  return out;
}

PlaneMachine machine_of(const wire::PlaneMachine* m) {
  if (m == nullptr) return {};
  return {string_of(m->name()), string_of(m->address()), m->nodes_port(), m->route_port()};
}

StreamSetting stream_of(const wire::StreamSetting* s) {
  if (s == nullptr) return {};
  return {s->changed(), s->enabled(), s->max_bytes(), s->deleted()};
}

flatbuffers::Offset<wire::PlaneMachine> add_machine(FlatBufferBuilder& b, const PlaneMachine& m) {
  return wire::CreatePlaneMachineDirect(b, m.name.c_str(), m.address.c_str(), m.nodes_port,
                                        m.route_port);
}

}  // namespace

const ListedMember* MemberStatus::find(const std::string& member) const {
  auto found = std::ranges::find(members, member, &ListedMember::name);
  return found == members.end() ? nullptr : &*found;
}

std::optional<MemberStatus> decode_member_status(ByteView bytes) {
  return decode<wire::MemberStatus>(bytes, [](const wire::MemberStatus& s) {
    MemberStatus out{.name = string_of(s.name()),
                     .id = s.id(),
                     .generation = s.generation(),
                     .term = s.term(),
                     .revision = s.revision(),
                     .role = s.role(),
                     .leader = string_of(s.leader()),
                     .members = {},
                     .members_settled = s.members_settled(),
                     .copying = s.copying(),
                     .impaired = s.impaired()};
    if (s.members() == nullptr) return out;
    for (const wire::ListedMember* m : *s.members())
      out.members.push_back({m->id(), string_of(m->name()), m->votes()});
    return out;
  });
}

std::optional<MachineStatus> decode_machine_status(ByteView bytes) {
  return decode<wire::MachineStatus>(bytes, [](const wire::MachineStatus& s) {
    return MachineStatus{
        machine_of(s.machine()),      string_of(s.release()), string_of(s.programs()),
        string_of(s.settings()),      ids_of(s.keys()),       stream_of(s.stream()),
        string_of(s.authentication())};
  });
}

std::optional<MachineList> decode_machine_list(ByteView bytes) {
  auto list = decode<wire::MachineList>(bytes, [](const wire::MachineList& l) {
    MachineList out{l.epoch(), {}};
    if (l.machines() == nullptr) return out;
    for (const wire::PlaneMachine* m : *l.machines()) out.machines.push_back(machine_of(m));
    return out;
  });
  return list && !list->machines.empty() ? list : std::nullopt;
}

std::optional<Buffer> decode_proof(ByteView machine_list) {
  return decode<wire::MachineList>(machine_list, [](const wire::MachineList& l) {
    return l.proof() ? Buffer(l.proof()->begin(), l.proof()->end()) : Buffer();
  });
}

std::optional<KeyFile> decode_key_file(ByteView bytes) {
  return decode<wire::KeyFile>(bytes, [](const wire::KeyFile& f) {
    return KeyFile{string_of(f.text()), ids_of(f.replaces())};
  });
}

Buffer encode(const MachineStatus& s) {
  FlatBufferBuilder b;
  auto machine = add_machine(b, s.machine);
  auto stream = wire::CreateStreamSetting(b, s.stream.changed, s.stream.enabled, s.stream.max_bytes,
                                          s.stream.deleted);
  return finish(
      b, wire::CreateMachineStatusDirect(b, machine, s.release.c_str(), s.programs.c_str(), &s.keys,
                                         s.settings.c_str(), stream, s.authentication.c_str()));
}

Buffer encode(const MachineList& list, const Buffer& proof) {
  FlatBufferBuilder b;
  std::vector<flatbuffers::Offset<wire::PlaneMachine>> machines;
  for (const PlaneMachine& m : list.machines) machines.push_back(add_machine(b, m));
  return finish(b, wire::CreateMachineListDirect(b, list.epoch, &machines, &proof));
}

Buffer encode(const KeyFile& file) {
  FlatBufferBuilder b;
  return finish(b, wire::CreateKeyFileDirect(b, file.text.c_str(), &file.replaces));
}

std::optional<RotationMessage> decode_rotation_message(ByteView bytes) {
  return decode<wire::RotationMessage>(bytes, [](const wire::RotationMessage& m) {
    return RotationMessage{
        string_of(m.machine()), string_of(m.sender_key()), string_of(m.machine_key()),
        m.body() ? Buffer(m.body()->begin(), m.body()->end()) : Buffer(), m.reads_tables()};
  });
}

Buffer encode(const RotationMessage& m) {
  FlatBufferBuilder b;
  return finish(b,
                wire::CreateRotationMessageDirect(b, m.machine.c_str(), m.sender_key.c_str(),
                                                  m.machine_key.c_str(), &m.body, m.reads_tables));
}

Buffer encode_removal(const std::string& member) {
  FlatBufferBuilder b;
  return finish(b, wire::CreateMemberCommandDirect(b, member.c_str()));
}

}  // namespace kubus::machine
