#include "services/store/state/table_write.h"

#include <set>

#include "services/store/state/overlay.h"

namespace kubus::store {
namespace {

// The rows follow, in the layout of a batch.
struct WriteHeader {
  uint64_t number = 0;
  Applied applied, compacted;
  uint32_t rewrites = 0, scrubs = 0;
};
static_assert(sizeof(WriteHeader) == 112);

}  // namespace

Buffer encode(const TableWrite& write) {
  Arena arena;
  WriteHeader header{write.number, write.applied, write.compacted, write.rewrites, write.scrubs};
  std::memcpy(arena.allocate(sizeof header), &header, sizeof header);
  std::set<std::pair<Keyspace, std::string_view>> seen;
  for (auto row = write.rows.rbegin(); row != write.rows.rend(); ++row) {
    if (!seen.emplace(row->space, row->key).second) continue;
    uint8_t* value = nullptr;
    Overlay::encode(&arena, row->space, row->value.empty(), row->key, row->value.size(), &value);
    std::copy(row->value.begin(), row->value.end(), value);
  }
  Buffer out;
  out.reserve(arena.bytes());
  for (ByteView part : arena.parts()) out.insert(out.end(), part.begin(), part.end());
  return out;
}

std::optional<TableWrite> decode_table_write(ByteView bytes) {
  WriteHeader header;
  std::vector<OverlayPut> puts;
  if (bytes.size() < sizeof header || !Overlay::decode(bytes.subspan(sizeof header), &puts))
    return std::nullopt;
  std::memcpy(&header, bytes.data(), sizeof header);
  TableWrite out{header.number,        header.applied,     header.compacted,
                 header.rewrites != 0, header.scrubs != 0, {}};
  for (const OverlayPut& put : puts)
    out.rows.push_back(
        {put.space, std::string(as_text(put.key)), Buffer(put.value.begin(), put.value.end())});
  return out;
}

}  // namespace kubus::store
