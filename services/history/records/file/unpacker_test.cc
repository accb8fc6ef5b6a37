#include "services/history/records/file/unpacker.h"

#include <gtest/gtest.h>

namespace kubus::archive {
namespace {

Buffer event_of(uint64_t revision) {
  std::string text;
  for (int i = 0; i < 100; ++i) text += std::to_string(i * 7919 % 1000) + " ";
  text += std::to_string(revision);
  return Buffer(text.begin(), text.end());
}

// Returns the base of a version in format 3: its place with the lowest nonzero base-4 digit
// cleared.
uint16_t early_base_place(uint16_t place) {
  int unit = 4;
  while (place % unit == 0) unit *= 4;
  return static_cast<uint16_t>(place - place % unit);
}

// Unpacks two groups of an object's versions, all stored as deltas except the first.
void unpack_all(uint16_t (*base_of)(uint16_t)) {
  Unpacker unpacker;
  for (uint64_t revision = 1; revision <= 2 * kGroup; ++revision) {
    auto place = static_cast<uint16_t>((revision - 1) % kGroup);
    RecordHeader header{.type = 1, .kind = 7, .oid = 1, .place = place};
    if (place > 0) header.base = revision - place + base_of(place);
    std::string bytes = encode_record(header, event_of(revision), {});
    if (place > 0) {
      auto delta = encode_delta(*decode_record(as_bytes(bytes)), event_of(header.base));
      ASSERT_TRUE(delta);
      bytes = *delta;
    }
    auto event = unpacker.take(revision, *decode_record(as_bytes(bytes)));
    ASSERT_TRUE(event) << revision;
    ASSERT_EQ(as_text(*event), as_text(event_of(revision)));
  }
}

TEST(Unpacker, DecodesEveryVersionOfAGroup) {
  unpack_all(base_place);
}

TEST(Unpacker, DecodesDeltasOfFormat3) {
  unpack_all(early_base_place);
}

TEST(Unpacker, ADeltaWithoutItsBaseIsRefused) {
  Unpacker unpacker;
  RecordHeader header{.type = 1, .kind = 7, .base = 1, .oid = 1, .place = 1};
  std::string whole = encode_record(header, event_of(2), {});
  auto delta = encode_delta(*decode_record(as_bytes(whole)), event_of(1));
  EXPECT_FALSE(unpacker.take(2, *decode_record(as_bytes(*delta))));
}

}  // namespace
}  // namespace kubus::archive
