#include "services/store/replication/messages.h"

#include "schemas/lib/base/strings.h"

namespace kubus::store {

flatbuffers::Offset<flatbuffers::Vector<uint8_t>> aligned_bytes(
    flatbuffers::FlatBufferBuilder& builder, ByteView bytes) {
  if (bytes.empty()) return {};
  builder.ForceVectorAlignment(bytes.size(), 1, 8);
  return builder.CreateVector(bytes.data(), bytes.size());
}

Payload part_of(const Payload& payload, const flatbuffers::Vector<uint8_t>* field) {
  return field == nullptr ? Payload() : payload.part({field->data(), field->size()});
}

flatbuffers::DetachedBuffer encode(const RaftMessage& m) {
  constexpr size_t kEnvelope = 512, kEntry = 64;
  size_t bytes = kEnvelope;
  for (const LogEntry& e : m.entries) bytes += kEntry + e.data.size();
  flatbuffers::FlatBufferBuilder b(bytes);
  std::vector<flatbuffers::Offset<wire::RaftEntry>> entries;
  for (const LogEntry& e : m.entries) {
    entries.push_back(wire::CreateRaftEntry(b, e.term, static_cast<uint8_t>(e.type), e.part,
                                            aligned_bytes(b, e.data.view())));
  }
  b.Finish(wire::CreateRaftMessage(
      b, m.type, m.generation, m.from, b.CreateString(m.from_name), m.to, m.term, m.index,
      m.index_term, m.commit, b.CreateVector(entries), m.rejected, m.pre_vote, m.granted,
      m.handed_over, m.stamp, aligned_bytes(b, m.members.view()), m.members_index));
  return b.Release();
}

std::optional<RaftMessage> decode_raft_message(const Payload& payload) {
  Payload bytes = payload;
  const auto* m = verified_root<wire::RaftMessage>(&bytes);
  if (m == nullptr || m->from() == 0 || m->entries() == nullptr ||
      m->type() < wire::RaftType::MIN || m->type() > wire::RaftType::MAX)
    return std::nullopt;
  RaftMessage out{.type = m->type(),
                  .generation = m->generation(),
                  .from = m->from(),
                  .to = m->to(),
                  .from_name = string_of(m->from_name()),
                  .term = m->term(),
                  .index = m->index(),
                  .index_term = m->index_term(),
                  .commit = m->commit(),
                  .rejected = m->rejected(),
                  .pre_vote = m->pre_vote(),
                  .granted = m->granted(),
                  .handed_over = m->handed_over(),
                  .stamp = m->stamp(),
                  .members = part_of(bytes, m->members()),
                  .members_index = m->members_index()};
  for (const wire::RaftEntry* e : *m->entries()) {
    auto type = static_cast<EntryType>(e->type());
    if (e->term() == 0 || type < EntryType::kData || type > EntryType::kMembers)
      return std::nullopt;
    out.entries.push_back({e->term(), type, e->part(), part_of(bytes, e->data())});
  }
  return out;
}

flatbuffers::DetachedBuffer encode(const MemberStatus& s) {
  flatbuffers::FlatBufferBuilder b;
  std::vector<flatbuffers::Offset<wire::ListedMember>> members;
  for (const ListedMember& m : s.members)
    members.push_back(wire::CreateListedMemberDirect(b, m.id, m.name.c_str(), m.votes));
  b.Finish(wire::CreateMemberStatusDirect(b, s.name.c_str(), s.id, s.generation, s.role, s.term,
                                          s.leader.c_str(), &members, s.members_settled, s.revision,
                                          s.copying, s.table_writes, s.impaired, s.format,
                                          s.history_room));
  return b.Release();
}

std::optional<MemberStatus> decode_member_status(const Payload& payload) {
  Payload bytes = payload;
  const auto* s = verified_root<wire::MemberStatus>(&bytes);
  if (s == nullptr || s->id() == 0 || text_of(s->name()).empty() || s->members() == nullptr)
    return std::nullopt;
  MemberStatus out{.name = s->name()->str(),
                   .id = s->id(),
                   .generation = s->generation(),
                   .role = s->role(),
                   .term = s->term(),
                   .leader = string_of(s->leader()),
                   .members_settled = s->members_settled(),
                   .revision = s->revision(),
                   .copying = s->copying(),
                   .table_writes = s->table_writes(),
                   .impaired = s->impaired(),
                   .format = s->format(),
                   .history_room = s->history_room()};
  for (const wire::ListedMember* m : *s->members())
    out.members.push_back({m->id(), string_of(m->name()), m->votes()});
  return out;
}

}  // namespace kubus::store
