#include "agents/dns/zone/message.h"

#include <gtest/gtest.h>

#include "agents/dns/zone/encode.h"
#include "agents/dns/zone/name.h"

namespace kubus::dns {
namespace {

const std::string kName = wire_name("Web.k");

std::string query(uint16_t type = 1) {
  return encode_query({kName, type}, 7, false);
}

TEST(Message, EveryPartOfAQueryIsWellFormedOrRefused) {
  std::string good = query();
  for (size_t size = 0; size < good.size(); ++size) {
    auto q = read_query(as_bytes(std::string_view(good).substr(0, size)));
    EXPECT_EQ(q.has_value(), size >= kHeaderSize) << size;
    EXPECT_TRUE(!q || q->fault == ResponseCode::kFormatError) << size;
  }
  auto q = read_query(as_bytes(good));
  ASSERT_TRUE(q);
  EXPECT_EQ(q->fault, ResponseCode::kOk);
  EXPECT_EQ(q->name(), kName);
  EXPECT_EQ(q->udp_size, kUdpSize);
  EXPECT_TRUE(q->has_edns);
}

TEST(Message, NamesAreReadInLowerCaseAndAnsweredAsAsked) {
  std::string message = query();
  message[kHeaderSize + 1] = 'W';
  auto q = read_query(as_bytes(message));
  EXPECT_EQ(q->name(), kName);
  std::string answer;
  write_answer(*q, *failure(ResponseCode::kRefused), {}, &answer);
  EXPECT_EQ(answer.substr(kHeaderSize, 4), "\3Web");
  EXPECT_EQ(answer[3] & 15, 5);
}

TEST(Message, FaultsHaveTheirCodes) {
  std::string message;  // a Query points into it
  auto fault_with = [&](size_t at, char byte) {
    message = query();
    message[at] = byte;
    return read_query(as_bytes(message));
  };
  EXPECT_FALSE(fault_with(2, '\x80')) << "a response";
  EXPECT_EQ(fault_with(2, '\x28')->fault, ResponseCode::kNotImplemented) << "an update";
  EXPECT_EQ(fault_with(5, 2)->fault, ResponseCode::kFormatError) << "two questions";
  EXPECT_EQ(fault_with(5, 0)->fault, ResponseCode::kFormatError) << "no question";
  EXPECT_EQ(fault_with(11, 9)->fault, ResponseCode::kFormatError) << "fewer records than announced";
  EXPECT_EQ(fault_with(kHeaderSize, '\xc0')->fault, ResponseCode::kFormatError) << "a pointer";
  EXPECT_EQ(fault_with(kHeaderSize + 10, 3)->fault, ResponseCode::kRefused) << "class CHAOS";
  EXPECT_EQ(fault_with(kHeaderSize + 8, '\xfc')->fault, ResponseCode::kRefused) << "a transfer";
  size_t version = query().size() - 5;
  auto q = fault_with(version, 1);
  EXPECT_EQ(q->fault, ResponseCode::kBadVersion);
  std::string answer;
  write_answer(*q, *failure(q->fault), {}, &answer);
  EXPECT_EQ(answer[3] & 15, 0);
  EXPECT_EQ(answer[answer.size() - 6], 1) << "the upper bits are in the EDNS record";
}

SharedReply addresses(size_t count) {
  std::vector<Record> records;
  for (size_t i = 0; i < count; ++i)
    records.push_back({"web.k", RecordType::kA, "10.0.0." + std::to_string(i)});
  std::vector<const Record*> all;
  for (const Record& r : records) all.push_back(&r);
  return encode({kName, 1}, all, {});
}

TEST(Message, WhatExceedsTheLimitIsCutBetweenRecords) {
  SharedReply reply = addresses(100);
  std::string message = query(), answer;
  auto q = read_query(as_bytes(message));
  constexpr size_t kFixed = kHeaderSize + 7 + 4 + 11, kRecord = 16;
  write_answer(*q, *reply, {.limit = kFixed + 10 * kRecord + 15, .turn = 95}, &answer);
  EXPECT_EQ(answer.size(), kFixed + 10 * kRecord);
  EXPECT_TRUE(answer[2] & 2) << "truncated";
  EXPECT_EQ(answer[7], 10);
  EXPECT_EQ(answer[kHeaderSize + 11 + 15], 95) << "begins at the turn";
  EXPECT_EQ(answer[kHeaderSize + 11 + 5 * kRecord + 15], 0);
  write_answer(*q, *reply, {.limit = kFixed + 100 * kRecord}, &answer);
  EXPECT_FALSE(answer[2] & 2);
  EXPECT_EQ(answer[7], 100);
}

TEST(Message, TimesToLiveShrinkWithAge) {
  SharedReply reply = addresses(2);
  std::string message = query(), answer;
  auto q = read_query(as_bytes(message));
  auto ttl = [&](size_t record) { return answer[kHeaderSize + 11 + record * 16 + 9]; };
  write_answer(*q, *reply, {.age = 2}, &answer);
  EXPECT_EQ(ttl(0), char(kTtl - 2));
  EXPECT_EQ(ttl(1), char(kTtl - 2));
  write_answer(*q, *reply, {.age = 100}, &answer);
  EXPECT_EQ(ttl(0), 0);
}

}  // namespace
}  // namespace kubus::dns
