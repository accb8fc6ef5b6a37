#include "services/history/records/record.h"

#include <zstd.h>

#include <algorithm>
#include <cstring>
#include <memory>
#include <utility>

#include "schemas/lib/base/check.h"
#include "services/history/records/delta.h"

namespace kubus::archive {
namespace {

// A delta is used if its size is at most kPays/kPaysOf of the event's.
constexpr size_t kPaysOf = 4, kPays = 3;
constexpr size_t kMaxEvent = 4 << 20;
// For small, similar events. Measured with changes of a Pod's status: other settings save up to 14
// % more, and take up to four times as long. A target length of 1 leaves literals as they are.
constexpr std::pair<ZSTD_cParameter, int> kParameters[] = {{ZSTD_c_contentSizeFlag, 0},
                                                           {ZSTD_c_strategy, ZSTD_fast},
                                                           {ZSTD_c_hashLog, 12},
                                                           {ZSTD_c_minMatch, 7},
                                                           {ZSTD_c_targetLength, 1}};

template <class T>
T read_raw(ByteView from, size_t offset) {
  T v;
  KUBUS_CHECK(offset + sizeof(T) <= from.size());
  std::memcpy(&v, from.data() + offset, sizeof(T));
  return v;
}
template <class T>
void append_value(std::string* to, const T& v) {
  to->append(reinterpret_cast<const char*>(&v), sizeof(v));
}
void append_number(std::string* to, uint64_t n) {
  for (; n >= 0x80; n >>= 7) to->push_back(static_cast<char>(n | 0x80));
  to->push_back(static_cast<char>(n));
}
// Removes a number from the start of the bytes; nullopt if there is none.
std::optional<uint64_t> take_number(ByteView* from) {
  uint64_t n = 0;
  for (unsigned shift = 0; shift < 64 && !from->empty(); shift += 7) {
    uint8_t byte = from->front();
    *from = from->subspan(1);
    n |= uint64_t{byte & 0x7fu} << shift;
    if (byte < 0x80) return n;
  }
  return std::nullopt;
}
void append_padded(std::string* to, ByteView bytes) {
  to->append(as_text(bytes));
  to->resize(padded_record(to->size()), '\0');
}

// Returns the largest power of kRadix that divides `place`.
constexpr int kRadix = 4;
int unit_of(uint16_t place) {
  KUBUS_CHECK(place > 0);
  int unit = 1;
  while (place % (unit * kRadix) == 0) unit *= kRadix;
  return unit;
}

struct FreeContext {
  void operator()(ZSTD_CCtx* c) const { ZSTD_freeCCtx(c); }
  void operator()(ZSTD_DCtx* c) const { ZSTD_freeDCtx(c); }
};
// A context has tables of about 100 KB, so each thread that compresses keeps one.
ZSTD_CCtx* compressor() {
  thread_local std::unique_ptr<ZSTD_CCtx, FreeContext> context;
  if (!context) {
    context.reset(ZSTD_createCCtx());
    for (auto [parameter, value] : kParameters)
      ZSTD_CCtx_setParameter(context.get(), parameter, value);
  }
  return context.get();
}
ZSTD_DCtx* decompressor() {
  thread_local std::unique_ptr<ZSTD_DCtx, FreeContext> context(ZSTD_createDCtx());
  return context.get();
}

constexpr size_t kDeltaHead = 8;
// A flag of stored deltas: the digest of the published event precedes the frame.
constexpr uint8_t kHasDigest = 2;
// The fixed part of a notice: previous revision in the lane, mark, length of the node's name.
constexpr size_t kNoticeHead = 10;

// Returns the size of `count` notices without padding; nullopt if they are truncated.
std::optional<size_t> size_of_notices(ByteView bytes, uint32_t count) {
  size_t at = 0;
  for (uint32_t i = 0; i < count; ++i) {
    if (at + kNoticeHead > bytes.size()) return std::nullopt;
    at += kNoticeHead + bytes[at + kNoticeHead - 1];
  }
  return at <= bytes.size() ? std::optional(at) : std::nullopt;
}

std::optional<Record> decode_delta_record(ByteView value) {
  if (value.size() < kDeltaHead) return std::nullopt;
  Record record;
  RecordHeader& header = record.header;
  header.format = value[0];
  header.type = value[1];
  header.kind = read_raw<uint16_t>(value, 2);
  header.marks = value[4];
  header.flags = value[5] & ~kHasDigest;
  header.place = read_raw<uint16_t>(value, 6);
  ByteView rest = value.subspan(kDeltaHead);
  auto size = take_number(&rest), base = take_number(&rest), age = take_number(&rest),
       notices = take_number(&rest), frame = take_number(&rest);
  size_t digest_size = (value[5] & kHasDigest) != 0 ? sizeof(Digest) : 0;
  bool sound = size && *size <= kMaxEvent && base && age && *age <= *base && notices &&
               *notices <= value.size() && frame && digest_size <= rest.size() &&
               *frame <= rest.size() - digest_size;
  if (!sound) return std::nullopt;
  record.digest = rest.first(digest_size);
  rest = rest.subspan(digest_size);
  header.event_size = static_cast<uint32_t>(*size);
  header.base = *base;
  header.oid = *base - *age;
  header.notices = static_cast<uint32_t>(*notices);
  record.delta = rest.first(*frame);
  record.notices = rest.subspan(*frame);
  return record;
}

// Decodes formats that start with a RecordHeader.
std::optional<Record> decode_plain_record(ByteView value) {
  Record record;
  if (value.size() < sizeof(RecordHeader)) return std::nullopt;
  RecordHeader& header = record.header = read_raw<RecordHeader>(value, 0);
  ByteView rest = value.subspan(sizeof(RecordHeader));
  auto take = [&rest](size_t bytes, size_t padded) {
    std::optional<ByteView> taken;
    if (padded > rest.size()) return taken;
    taken = rest.first(bytes);
    rest = rest.subspan(padded);
    return taken;
  };
  if (header.format == RecordHeader::kEarlyDelta) {
    record.early = true;
    header.format = RecordHeader::kDelta;
    auto size = take(sizeof(uint32_t), sizeof(uint32_t));
    size_t bytes = size ? read_raw<uint32_t>(*size, 0) : 0;
    auto frame = size ? take(bytes, padded_record(bytes + sizeof(uint32_t)) - sizeof(uint32_t))
                      : std::nullopt;
    if (!frame || header.event_size > kMaxEvent) return std::nullopt;
    record.delta = *frame;
  } else if (header.format == RecordHeader::kFull || header.format == RecordHeader::kPurged) {
    size_t digest_size = header.format == RecordHeader::kPurged ? sizeof(Digest) : 0;
    auto digest = take(digest_size, digest_size);
    auto event = digest ? take(header.event_size, padded_record(header.event_size)) : std::nullopt;
    if (!event) return std::nullopt;
    record.digest = *digest;
    record.event = *event;
  } else {
    return std::nullopt;
  }
  record.notices = rest;
  return record;
}

std::string delta_record(const Record& full, std::string_view frame) {
  const RecordHeader& header = full.header;
  std::string out;
  out.push_back(static_cast<char>(RecordHeader::kDelta));
  out.push_back(static_cast<char>(header.type));
  append_value(&out, header.kind);
  out.push_back(static_cast<char>(header.marks));
  out.push_back(static_cast<char>(header.flags | (full.digest.empty() ? 0 : kHasDigest)));
  append_value(&out, header.place);
  append_number(&out, header.event_size);
  append_number(&out, header.base);
  append_number(&out, header.base - header.oid);
  append_number(&out, header.notices);
  append_number(&out, frame.size());
  out.append(as_text(full.digest));
  out.append(frame);
  out.append(as_text(full.notices));
  // Keeps the scalars of full records in the same table page aligned.
  out.resize(padded_record(out.size()), '\0');
  return out;
}

constexpr char kPatchMark = 0;                  // no frame of zstd begins with it
constexpr size_t kMaxRun = 8, kMaxPatch = 128;  // bytes

bool apply_patch(uint8_t* event, ByteView runs, ByteView base) {
  std::ranges::copy(base, event);
  for (size_t at = 0; !runs.empty();) {
    auto run = take_number(&runs);
    if (!run) return false;
    size_t count = *run % kMaxRun + 1;
    at += *run / kMaxRun;
    if (count > runs.size() || at + count > base.size()) return false;
    std::memcpy(event + at, runs.data(), count);
    runs = runs.subspan(count);
    at += count;
  }
  return true;
}

}  // namespace

uint16_t base_place(uint16_t place) {
  return static_cast<uint16_t>(place - unit_of(place));
}

bool may_hang(uint16_t place, uint16_t base) {
  int unit = unit_of(place);
  return base < place && base % unit == 0 && base / unit / kRadix == place / unit / kRadix;
}

bool may_carry(uint16_t place, uint16_t last) {
  return place == 0 || last < place + unit_of(place);
}

size_t padded_record(size_t bytes) {
  return (bytes + 7) & ~size_t{7};
}

std::optional<Record> decode_record(ByteView value) {
  auto record = value.empty()                      ? std::nullopt
                : value[0] == RecordHeader::kDelta ? decode_delta_record(value)
                                                   : decode_plain_record(value);
  auto notices = record ? size_of_notices(record->notices, record->header.notices) : std::nullopt;
  if (!notices) return std::nullopt;
  record->notices = record->notices.first(*notices);
  return record;
}

std::string encode_record(RecordHeader header, ByteView event, ByteView notices,
                          const Digest* digest) {
  header.format = digest ? RecordHeader::kPurged : RecordHeader::kFull;
  header.event_size = static_cast<uint32_t>(event.size());
  std::string out;
  append_value(&out, header);
  if (digest) append_value(&out, *digest);
  append_padded(&out, event);
  append_padded(&out, notices);
  return out;
}

std::string encode_whole(const Record& record, ByteView event) {
  if (record.digest.empty()) return encode_record(record.header, event, record.notices);
  Digest digest = event_digest(record, event);
  return encode_record(record.header, event, record.notices, &digest);
}

std::optional<std::string> encode_delta(const Record& full, ByteView base_event) {
  KUBUS_CHECK(full.header.format != RecordHeader::kDelta && full.header.base != 0);
  ZSTD_CCtx* context = compressor();
  std::string frame(ZSTD_compressBound(full.event.size()), '\0');
  // zstd needs a sixth fewer instructions if its input directly follows the prefix in memory.
  std::string both;
  both.reserve(base_event.size() + full.event.size());
  both.append(as_text(base_event)).append(as_text(full.event));
  ZSTD_CCtx_refPrefix(context, both.data(), base_event.size());
  size_t size = ZSTD_compress2(context, frame.data(), frame.size(), both.data() + base_event.size(),
                               full.event.size());
  if (ZSTD_isError(size) || size * kPaysOf > full.event.size() * kPays) return std::nullopt;
  frame.resize(size);
  return delta_record(full, frame);
}

std::optional<std::string> encode_patch(const Record& full, ByteView base) {
  ByteView event = full.event;
  if (event.size() != base.size()) return std::nullopt;
  std::string frame(1, kPatchMark);
  for (size_t at = 0, done = 0; at < event.size(); ++at) {
    if (event[at] == base[at]) continue;
    size_t count = 1;
    while (count < kMaxRun && at + count < event.size() && event[at + count] != base[at + count])
      ++count;
    append_number(&frame, (at - done) * kMaxRun + count - 1);
    frame.append(as_text(event.subspan(at, count)));
    if (frame.size() > kMaxPatch) return std::nullopt;
    done = at + count;
    at = done - 1;
  }
  return delta_record(full, frame);
}

bool is_patch(const Record& record) {
  return !record.delta.empty() && record.delta[0] == kPatchMark;
}

std::optional<Buffer> decode_delta(const Record& delta, ByteView base_event) {
  Buffer event(delta.header.event_size);
  return decode_delta_to(event.data(), delta, base_event) ? std::optional(std::move(event))
                                                          : std::nullopt;
}

// The base is passed as a raw dictionary, which works because no event starts with the magic number
// of zstd's dictionaries. ZSTD_DCtx_refPrefix would allocate a dictionary object for each call.
bool decode_delta_to(uint8_t* event, const Record& delta, ByteView base_event) {
  if (is_patch(delta)) {
    return base_event.size() == delta.header.event_size &&
           apply_patch(event, delta.delta.subspan(1), base_event);
  }
  size_t size =
      ZSTD_decompress_usingDict(decompressor(), event, delta.header.event_size, delta.delta.data(),
                                delta.delta.size(), base_event.data(), base_event.size());
  return !ZSTD_isError(size) && size == delta.header.event_size;
}

Digest event_digest(const Record& record, ByteView event) {
  if (record.digest.empty()) return digest_of(event);
  Digest kept;
  std::memcpy(kept.data(), record.digest.data(), sizeof(kept));
  return kept;
}

void encode_notice(std::string* to, const NoticeEntry& notice) {
  append_value(to, notice.previous);
  to->push_back(notice.mark ? 1 : 0);
  to->push_back(static_cast<char>(notice.node.size()));
  to->append(notice.node);
}

std::vector<NoticeEntry> Record::all_notices() const {
  std::vector<NoticeEntry> all;
  size_t at = 0;
  for (uint32_t i = 0; i < header.notices; ++i) {
    KUBUS_CHECK(at + kNoticeHead <= notices.size());
    size_t size = notices[at + kNoticeHead - 1];
    KUBUS_CHECK(at + kNoticeHead + size <= notices.size());
    all.push_back({read_raw<uint64_t>(notices, at), notices[at + sizeof(uint64_t)] != 0,
                   as_text(notices.subspan(at + kNoticeHead, size))});
    at += kNoticeHead + size;
  }
  return all;
}

std::optional<NoticeEntry> Record::notice(std::string_view node) const {
  for (const NoticeEntry& entry : all_notices()) {
    if (entry.node == node) return entry;
  }
  return std::nullopt;
}

}  // namespace kubus::archive
