#include "services/store/state/upgrade.h"

#include <cstring>
#include <string>
#include <vector>

#include "services/store/state/encoding.h"

namespace kubus::store {
namespace {

constexpr size_t kRowsAtOnce = 10'000;
constexpr uint32_t kFormatWithCauses = 3;
// Earlier formats have causes in the index, with this prefix.
constexpr std::string_view kEarlyCauses = "c";
constexpr size_t kCauseKey = 2 * sizeof(uint64_t);

bool is_early_cause(Keyspace space, ByteView key) {
  return space == Keyspace::kIndex && key.size() == kEarlyCauses.size() + kCauseKey &&
         as_text(key).starts_with(kEarlyCauses);
}

Result<uint32_t> format_of(Engine& engine) {
  auto tables = engine.snapshot();
  if (!tables) return tables.error();
  return format_in(**tables);
}

// Moves some of them; `moved` is their number.
Status move_causes(Engine& engine, size_t* moved) {
  auto tables = engine.snapshot();
  if (!tables) return tables.error();
  std::vector<std::string> keys;
  auto at = (*tables)->cursor(Keyspace::kIndex);
  for (at->lower_bound(as_bytes(kEarlyCauses)); at->valid() && keys.size() < kRowsAtOnce;
       at->next()) {
    if (!is_early_cause(Keyspace::kIndex, at->key())) break;
    keys.emplace_back(as_text(at->key()));
  }
  std::vector<Put> puts;
  for (const std::string& key : keys) puts.push_back({Keyspace::kIndex, true, as_bytes(key), {}});
  for (const std::string& key : keys) {
    ByteView cause = as_bytes(key).subspan(kEarlyCauses.size());
    puts.push_back({Keyspace::kCauses, false, cause, {}});
  }
  *moved = keys.size();
  return puts.empty() ? Status() : engine.write(puts);
}

}  // namespace

uint32_t format_in(const Snapshot& tables) {
  uint32_t format = 0;
  auto value = tables.get(Keyspace::kMeta, as_bytes(kMetaFormat));
  if (value && value->size() == sizeof(format)) std::memcpy(&format, value->data(), sizeof(format));
  return format;
}

Status upgrade_tables(Engine& engine, Revision last) {
  auto was = format_of(engine);
  if (!was) return was.error();
  bool lacks_causes = *was < kFormatWithCauses;
  for (size_t moved = lacks_causes; moved > 0;) {
    if (Status s = move_causes(engine, &moved); !s) return s;
  }
  uint64_t from = last.value() + 1;
  uint32_t format = kStateFormat;
  auto bytes_of = [](const auto& v) {
    return ByteView(reinterpret_cast<const uint8_t*>(&v), sizeof(v));
  };
  std::vector<Put> puts = {{Keyspace::kMeta, false, as_bytes(kMetaFormat), bytes_of(format)}};
  if (lacks_causes)
    puts.push_back({Keyspace::kMeta, false, as_bytes(kMetaCausesFrom), bytes_of(from)});
  return engine.write(puts);
}

OverlayPut upgraded(OverlayPut put) {
  if (!is_early_cause(put.space, put.key)) return put;
  put.space = Keyspace::kCauses;
  put.key = put.key.subspan(kEarlyCauses.size());
  return put;
}

}  // namespace kubus::store
