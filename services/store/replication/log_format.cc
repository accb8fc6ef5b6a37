#include "services/store/replication/log_format.h"

#include <cstring>

#include "services/history/records/file/crc32c.h"

namespace kubus::store {
namespace {

constexpr uint32_t kLogFormat = 1;
constexpr uint16_t kEntryMagic = 0x4c4b;  // "KL"

struct FileHeader {
  uint32_t format = kLogFormat;
  uint32_t crc = 0;  // of the rest
};

struct BaseHeader {
  uint64_t index = 0, term = 0, members_index = 0, first_segment = 0;
};

template <class T>
ByteView raw(const T& value) {
  return {reinterpret_cast<const uint8_t*>(&value), sizeof value};
}

template <class T>
std::optional<T> take(ByteView* bytes) {
  if (bytes->size() < sizeof(T)) return std::nullopt;
  T value;
  std::memcpy(&value, bytes->data(), sizeof value);
  *bytes = bytes->subspan(sizeof value);
  return value;
}

Buffer small_file(ByteView fixed, ByteView rest) {
  FileHeader header{.crc = archive::crc32c(archive::crc32c(0, fixed), rest)};
  Buffer out;
  for (ByteView part : {raw(header), fixed, rest}) out.insert(out.end(), part.begin(), part.end());
  return out;
}

bool skip_file_header(ByteView* file) {
  auto header = take<FileHeader>(file);
  return header && header->format == kLogFormat && header->crc == archive::crc32c(0, *file);
}

uint32_t checksum(const EntryHeader& header, ByteView data) {
  return archive::crc32c(archive::crc32c(0, raw(header).subspan(sizeof header.crc)), data);
}

}  // namespace

Buffer encode_identity(const Identity& identity) {
  return small_file(raw(identity), {});
}

std::optional<Identity> decode_identity(ByteView file) {
  return skip_file_header(&file) ? take<Identity>(&file) : std::nullopt;
}

Buffer encode_base(const LogBase& base, uint64_t first_segment) {
  BaseHeader header{base.index, base.term, base.members_index, first_segment};
  return small_file(raw(header), base.members.view());
}

std::optional<LogBase> decode_base(ByteView file, uint64_t* first_segment) {
  auto header = skip_file_header(&file) ? take<BaseHeader>(&file) : std::nullopt;
  if (!header) return std::nullopt;
  *first_segment = header->first_segment;
  return LogBase{header->index, header->term, header->members_index, Payload::copy_of(file)};
}

EntryHeader header_of(const LogEntry& entry, uint64_t index, uint32_t synced) {
  EntryHeader header{0,          static_cast<uint32_t>(entry.data.size()),
                     index,      entry.term,
                     synced,     entry.type,
                     entry.part, kEntryMagic};
  header.crc = checksum(header, entry.data.view());
  return header;
}

std::optional<EntryHeader> read_entry(ByteView bytes) {
  auto header = take<EntryHeader>(&bytes);
  bool sound = header && header->magic == kEntryMagic && header->size <= bytes.size() &&
               header->crc == checksum(*header, bytes.first(header->size));
  return sound ? header : std::nullopt;
}

}  // namespace kubus::store
