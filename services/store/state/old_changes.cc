#include "services/store/state/old_changes.h"

#include <fmt/format.h>
#include <zstd.h>

#include <algorithm>
#include <memory>

#include "bus/pruned.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/strings.h"
#include "services/history/redaction/purged_event.h"
#include "services/store/state/derivation.h"

namespace kubus::store {
namespace {

// All rows are in the table `meta`, because older programs would drop a new table when they rewrite
// the file. The pieces sort last, so they are appended. All other keys end with the revision.
constexpr const char *kOldRows = "~", *kOldByAge = "~a", *kOldByBefore = "~b", *kOldByName = "~n",
                     *kOldWithValues = "~v", *kOldPieces = "~z";
constexpr std::string_view kPurgeMarks = "purged/";
// LMDB leaves much of a page empty around values of some kilobytes.
constexpr size_t kOldPieceBytes = 760;
constexpr size_t kMaxOldEvent = 8 << 20;
constexpr int kOldLevel = 5;  // of zstd

struct OldHeader {
  uint32_t event_size = 0, before_size = 0;
  uint16_t kind = 0;
  uint8_t rank = 0, uid_size = 0;
};
static_assert(sizeof(OldHeader) == 12);

std::string old_prefix(std::string prefix, uint16_t number) {
  put_u16(&prefix, number);
  return prefix;
}
std::string old_prefix(const View::Name& name) {
  return kOldByName + object_key(name.kind, name.ns, name.name) + '\0';
}
std::string with_time(std::string prefix, int64_t time_ns) {
  return with_u64(std::move(prefix), std::max<int64_t>(time_ns, 0));
}
uint64_t last_number(ByteView key) {
  return read_u64(key, key.size() - sizeof(uint64_t));
}
bool is_at(const Cursor& cursor, std::string_view prefix) {
  return cursor.valid() && as_text(cursor.key()).starts_with(prefix);
}

// Returns the revision of a well-formed event of that kind, or 0.
uint64_t verified_revision(ByteView bytes, uint16_t kind) {
  flatbuffers::Verifier verifier(bytes.data(), bytes.size());
  if (bytes.size() < sizeof(uint64_t) || !verifier.VerifyBuffer<wire::Event>(nullptr)) return 0;
  uint64_t revision = flatbuffers::GetRoot<wire::Event>(bytes.data())->revision();
  Record record{.header = {.kind = kind}};
  return sound_event(revision, record, bytes, schema::builtin_registry()) ? revision : 0;
}

}  // namespace

std::string_view OldChange::home() const {
  static const uint16_t namespaces = schema::builtin_kind("", "namespaces").number;
  return text_of(kind == namespaces ? (*this)->name() : (*this)->namespace_());
}

bool OldChange::is_at_home(const View& view) const {
  if (home().empty()) return true;
  const schema::KindInfo& namespaces = schema::builtin_kind("", "namespaces");
  Stored now = view.find(namespaces, "", home());
  return now && now.object(namespaces).uid() == namespace_uid;
}

void OldChange::drop_values() {
  event = Payload(build_purged(*operator->(), {.whole = true}));
  before = {};
}

Buffer OldChange::encode() const {
  OldHeader header{static_cast<uint32_t>(event.size()), static_cast<uint32_t>(before.size()), kind,
                   rank, static_cast<uint8_t>(namespace_uid.size())};
  std::string plain(as_text(event.view()));
  plain.resize(archive::padded_record(plain.size()));
  plain.append(as_text(before.view())).append(namespace_uid, 0, header.uid_size);
  Buffer out(sizeof header + ZSTD_compressBound(plain.size()));
  std::memcpy(out.data(), &header, sizeof header);
  // Any worker can get here. A kept context would hold megabytes in each, after one large object.
  size_t size = ZSTD_compress(&out[sizeof header], out.size() - sizeof header, plain.data(),
                              plain.size(), kOldLevel);
  KUBUS_CHECK(!ZSTD_isError(size));
  out.resize(sizeof header + size);
  return out;
}

std::optional<OldChange> OldChange::decode(ByteView bytes) {
  thread_local std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context(ZSTD_createDCtx(),
                                                                            ZSTD_freeDCtx);
  OldHeader h;
  if (bytes.size() <= sizeof h || bytes.size() > 3 * kMaxOldEvent) return std::nullopt;
  std::memcpy(&h, bytes.data(), sizeof h);
  if (std::max(h.event_size, h.before_size) > kMaxOldEvent || h.rank >= kRanks) return std::nullopt;
  size_t second = archive::padded_record(h.event_size);
  Buffer plain(second + h.before_size + h.uid_size);
  if (ZSTD_decompressDCtx(context.get(), plain.data(), plain.size(), &bytes[sizeof h],
                          bytes.size() - sizeof h) != plain.size())
    return std::nullopt;
  Payload all(std::move(plain));
  OldChange out{static_cast<Rank>(h.rank), h.kind, all.part(all.view().first(h.event_size)),
                all.part(all.view().subspan(second, h.before_size)),
                std::string(as_text(all.view().last(h.uid_size)))};
  uint64_t revision = verified_revision(out.event.view(), h.kind),
           previous = verified_revision(out.before.view(), h.kind);
  if (previous >= revision) return std::nullopt;
  if (h.before_size > 0 && (previous == 0 || previous != out->previous_object()))
    return std::nullopt;
  return out;
}

std::vector<Rewritten> OldChange::rows(ByteView encoded) const {
  const wire::Event& e = *operator->();
  std::vector<Rewritten> out;
  auto index = [&](std::string prefix) {
    out.push_back({Keyspace::kMeta, with_u64(std::move(prefix), e.revision()), {1}});
  };
  index(with_time(old_prefix(kOldByAge, rank), e.time()));
  index(old_prefix({kind, string_of(e.namespace_()), string_of(e.name())}));
  std::string previous = encode_revision(before.empty() ? 0 : e.previous_object());
  out.back().value.assign(previous.begin(), previous.end());
  if (!before.empty()) index(with_u64(kOldByBefore, e.previous_object()));
  if (!bus::is_pruned(e)) index(with_time(old_prefix(kOldWithValues, kind), e.time()));
  for (uint16_t i = 0; !encoded.empty(); ++i) {
    ByteView piece = encoded.first(std::min(kOldPieceBytes, encoded.size()));
    encoded = encoded.subspan(piece.size());
    out.push_back({Keyspace::kMeta, old_prefix(with_u64(kOldPieces, e.revision()), i),
                   Buffer(piece.begin(), piece.end())});
  }
  return out;
}

Rewritten purge_mark(std::string_view ns, uint64_t revision) {
  std::string value = encode_revision(revision);
  return {Keyspace::kMeta, std::string(kPurgeMarks).append(ns), {value.begin(), value.end()}};
}

Buffer OldChanges::encoded(uint64_t revision) const {
  Buffer out;
  std::string prefix = with_u64(kOldPieces, revision);
  auto row = tables_.cursor(Keyspace::kMeta);
  for (row->lower_bound(as_bytes(prefix)); is_at(*row, prefix); row->next()) {
    ByteView piece = row->value();
    out.insert(out.end(), piece.begin(), piece.end());
  }
  return out;
}

std::optional<OldChange> OldChanges::at(uint64_t revision) const {
  return OldChange::decode(encoded(revision));
}

std::vector<uint64_t> OldChanges::after(uint64_t revision, size_t limit) const {
  std::vector<uint64_t> out;
  while (out.size() < limit && (revision = first_above(kOldPieces, revision)) != 0)
    out.push_back(revision);
  return out;
}

uint64_t OldChanges::oldest() const {
  return first_above(kOldPieces, 0);
}

uint64_t OldChanges::last_at(int64_t time_ns) const {
  uint64_t last = 0;
  for (uint8_t rank = 0; rank < OldChange::kRanks && time_ns >= 0; ++rank)
    last = std::max(last, last_below(old_prefix(kOldByAge, rank), uint64_t{1} + time_ns));
  return last;
}

uint64_t OldChanges::successor_of(uint64_t version) const {
  return first_above(with_u64(kOldByBefore, version), 0);
}
uint64_t OldChanges::next_of(const View::Name& name, uint64_t after) const {
  return first_above(old_prefix(name), after);
}
uint64_t OldChanges::previous_of(const View::Name& name, uint64_t before) const {
  return last_below(old_prefix(name), before);
}

std::vector<uint64_t> OldChanges::versions_of(const View::Name& name) const {
  std::vector<uint64_t> out;
  std::string prefix = old_prefix(name);
  auto row = tables_.cursor(Keyspace::kMeta);
  for (row->lower_bound(as_bytes(prefix)); is_at(*row, prefix); row->next()) {
    uint64_t previous = decode_revision(row->value());
    if (previous > (out.empty() ? 0 : out.back())) out.push_back(previous);
    out.push_back(last_number(row->key()));
  }
  return out;
}

std::vector<uint64_t> OldChanges::of_rank(uint8_t rank, int64_t before_ns, size_t limit) const {
  std::string prefix = old_prefix(kOldByAge, rank);
  return between(prefix, with_time(prefix, before_ns), limit);
}
std::vector<uint64_t> OldChanges::with_values(uint16_t kind, int64_t before_ns,
                                              size_t limit) const {
  std::string prefix = old_prefix(kOldWithValues, kind);
  return between(prefix, with_time(prefix, before_ns), limit);
}

std::map<std::string, uint64_t> OldChanges::purge_marks() const {
  std::map<std::string, uint64_t> out;
  auto row = tables_.cursor(Keyspace::kMeta);
  for (row->lower_bound(as_bytes(kPurgeMarks)); is_at(*row, kPurgeMarks); row->next())
    out.emplace(as_text(row->key()).substr(kPurgeMarks.size()), decode_revision(row->value()));
  return out;
}

uint64_t OldChanges::erase(uint64_t revision, std::vector<Rewritten>* rows) const {
  constexpr size_t kRowBytes = 32;  // what the engine adds
  Buffer bytes = encoded(revision);
  auto change = OldChange::decode(bytes);
  if (!change) return 0;
  uint64_t freed = 0;
  for (Rewritten& row : change->rows(bytes)) {
    freed += row.key.size() + row.value.size() + kRowBytes;
    rows->push_back({row.space, std::move(row.key), {}});
  }
  return freed;
}

void OldChanges::put(const OldChange& change, std::vector<Rewritten>* rows) const {
  erase(change->revision(), rows);
  for (Rewritten& row : change.rows(change.encode())) rows->push_back(std::move(row));
}

Status OldChanges::check(uint64_t horizon) const {
  auto wrong = [](uint64_t revision, const char* what) {
    return Error(Code::kInvalid, fmt::format("the old change of revision {} {}", revision, what));
  };
  uint64_t expected = 0, found = 0;
  for (uint64_t r = oldest(); r != 0; r = first_above(kOldPieces, r)) {
    Buffer bytes = encoded(r);
    auto change = OldChange::decode(bytes);
    if (!change || (*change)->revision() != r) return wrong(r, "is malformed");
    if (r > horizon) return wrong(r, "lies above the horizon");
    for (const Rewritten& row : change->rows(bytes)) {
      auto value = tables_.get(row.space, as_bytes(row.key));
      if (!value || !std::ranges::equal(*value, row.value)) return wrong(r, "lacks a row");
      ++expected;
    }
  }
  auto row = tables_.cursor(Keyspace::kMeta);
  for (row->lower_bound(as_bytes(kOldRows)); is_at(*row, kOldRows); row->next()) ++found;
  if (found == expected) return {};
  return Error(Code::kInvalid, fmt::format("{} rows belong to no old change", found - expected));
}

std::vector<uint64_t> OldChanges::between(const std::string& from, const std::string& to,
                                          size_t limit) const {
  std::vector<uint64_t> out;
  auto row = tables_.cursor(Keyspace::kMeta);
  row->lower_bound(as_bytes(from));
  for (; row->valid() && as_text(row->key()) < to && out.size() < limit; row->next())
    out.push_back(last_number(row->key()));
  return out;
}

// Returns the number that follows the prefix.
uint64_t OldChanges::first_above(const std::string& prefix, uint64_t number) const {
  if (number == UINT64_MAX) return 0;
  auto row = tables_.cursor(Keyspace::kMeta);
  row->lower_bound(as_bytes(with_u64(prefix, number + 1)));
  bool found = is_at(*row, prefix) && row->key().size() >= prefix.size() + sizeof number;
  return found ? read_u64(row->key(), prefix.size()) : 0;
}

// Returns the number that ends the key.
uint64_t OldChanges::last_below(const std::string& prefix, uint64_t number) const {
  auto row = tables_.cursor(Keyspace::kMeta);
  row->lower_bound(as_bytes(with_u64(prefix, number)));
  row->valid() ? row->prev() : row->last();
  return is_at(*row, prefix) ? last_number(row->key()) : 0;
}

}  // namespace kubus::store
