#include "services/history/records/record.h"

#include <gtest/gtest.h>

namespace kubus::archive {
namespace {

Buffer event_of(char fill, char last) {
  std::string text;
  for (int i = 0; i < 400; ++i) text += std::to_string(i * 7919 % 1000) + fill;
  text += last;
  return Buffer(text.begin(), text.end());
}

RecordHeader header() {
  return {.type = 1, .kind = 7, .base = 5, .oid = 3, .place = 1};
}

TEST(Record, FullRecordsCanBeDecoded) {
  Buffer event = event_of('a', 'x');
  std::string notices;
  encode_notice(&notices, {41, true, "n1"});
  RecordHeader h = header();
  h.notices = 1;
  std::string bytes = encode_record(h, event, as_bytes(notices));
  auto record = decode_record(as_bytes(bytes));
  ASSERT_TRUE(record);
  EXPECT_EQ(as_text(record->event), as_text(event));
  EXPECT_EQ(record->header.oid, 3u);
  ASSERT_TRUE(record->notice("n1"));
  EXPECT_EQ(record->notice("n1")->previous, 41u);
  EXPECT_EQ(event_digest(*record, record->event), digest_of(event));
}

TEST(Record, DeltasAreSmallAndCanBeDecoded) {
  Buffer base = event_of('a', 'x'), event = event_of('a', 'y');
  std::string notices;
  encode_notice(&notices, {41, false, "n1"});
  RecordHeader h = header();
  h.notices = 1;
  h.base = 9;
  h.place = 2;
  std::string full = encode_record(h, event, as_bytes(notices));
  auto bytes = encode_delta(*decode_record(as_bytes(full)), base);
  ASSERT_TRUE(bytes);
  EXPECT_LT(bytes->size(), 100u);
  EXPECT_EQ(bytes->size() % 8, 0u);
  auto record = decode_record(as_bytes(*bytes));
  ASSERT_TRUE(record);
  EXPECT_EQ(record->header.base, 9u);
  EXPECT_EQ(record->header.place, 2u);
  EXPECT_TRUE(record->notice("n1"));
  auto back = decode_delta(*record, base);
  ASSERT_TRUE(back);
  EXPECT_EQ(*back, event);
  EXPECT_EQ(event_digest(*record, *back), digest_of(event));
  // A wrong base gives a wrong event or an error, but no crash.
  auto wrong = decode_delta(*record, Buffer());
  EXPECT_TRUE(!wrong || *wrong != event);
}

TEST(Record, TruncatedNoticesAreRefused) {
  Buffer event = event_of('a', 'x');
  std::string notices;
  encode_notice(&notices, {41, true, "node-with-a-name"});
  RecordHeader h = header();
  h.notices = 2;
  EXPECT_FALSE(decode_record(as_bytes(encode_record(h, event, as_bytes(notices)))));
  h.notices = 1;
  EXPECT_TRUE(decode_record(as_bytes(encode_record(h, event, as_bytes(notices)))));
}

TEST(Record, UselessDeltasAreNotCreated) {
  Buffer base(300, 0), event;
  for (uint32_t i = 0, z = 1; i < 300; ++i, z = z * 1664525 + 1013904223) event.push_back(z >> 24);
  std::string full = encode_record(header(), event, {});
  EXPECT_FALSE(encode_delta(*decode_record(as_bytes(full)), base));
}

TEST(Record, BasesAreNear) {
  EXPECT_EQ(base_place(1), 0);
  EXPECT_EQ(base_place(3), 2);
  EXPECT_EQ(base_place(4), 0);
  EXPECT_EQ(base_place(8), 4);
  EXPECT_EQ(base_place(0x57), 0x56);
  EXPECT_EQ(base_place(0x54), 0x50);
  EXPECT_TRUE(may_hang(0x57, 0x54));  // as in format 3
  EXPECT_FALSE(may_hang(0x57, 0x50));
  EXPECT_FALSE(may_hang(0x54, 0x53));
  EXPECT_FALSE(may_hang(4, 4));
  for (uint16_t place = 1; place < kGroup; ++place) {
    size_t steps = 0;
    for (uint16_t at = place; at != 0; at = base_place(at), ++steps) {
      EXPECT_TRUE(may_hang(at, base_place(at)));
      EXPECT_TRUE(may_carry(base_place(at), at - 1));
    }
    EXPECT_LE(steps, kMaxSteps);
  }
}

TEST(Record, FewBasesAreNeededByLaterVersions) {
  for (uint16_t last = 0; last < kGroup; ++last) {
    size_t carry = 0;
    for (uint16_t place = 0; place <= last; ++place) carry += may_carry(place, last);
    EXPECT_LE(carry, 5u);
  }
}

TEST(Record, PurgedKeepsTheDigest) {
  Digest was = digest_of(event_of('a', 'x'));
  Buffer now = event_of('b', 'x');
  std::string bytes = encode_record(header(), now, {}, &was);
  auto record = decode_record(as_bytes(bytes));
  ASSERT_TRUE(record);
  EXPECT_EQ(as_text(record->event), as_text(now));
  EXPECT_EQ(event_digest(*record, record->event), was);
}

TEST(Record, PurgedDeltaKeepsTheDigest) {
  Digest was = digest_of(event_of('b', 'x'));
  Buffer base = event_of('a', 'x'), now = event_of('a', 'y');
  std::string full = encode_record(header(), now, {}, &was);
  auto bytes = encode_delta(*decode_record(as_bytes(full)), base);
  ASSERT_TRUE(bytes);
  auto record = decode_record(as_bytes(*bytes));
  ASSERT_TRUE(record);
  EXPECT_EQ(record->header.flags, 0);
  EXPECT_EQ(*decode_delta(*record, base), now);
  EXPECT_EQ(event_digest(*record, now), was);
  EXPECT_EQ(encode_whole(*record, now), full);
  for (size_t size = 0; size < bytes->size(); ++size)
    EXPECT_FALSE(decode_record(as_bytes(std::string_view(*bytes).substr(0, size)))) << size;
}

TEST(Record, TruncatedRecordsAreRefused) {
  Buffer base = event_of('a', 'x'), event = event_of('a', 'y');
  Digest digest = digest_of(event);
  std::string full = encode_record(header(), event, {});
  for (const std::string& bytes : {full, *encode_delta(*decode_record(as_bytes(full)), base),
                                   encode_record(header(), event, {}, &digest)}) {
    for (size_t size = 0; size < bytes.size(); ++size)
      EXPECT_FALSE(decode_record(as_bytes(std::string_view(bytes).substr(0, size)))) << size;
  }
}

}  // namespace
}  // namespace kubus::archive
