// Counts of the calls that Pods make. schemas/bus/calls.fbs describes the members. Pure.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "services/common/kinds/requests/figures.h"

namespace kubus::calls {

enum class PeerType : uint8_t { kAddress, kService, kDns, kOthers };
enum class Protocol : uint8_t { kUnknown, kHttp1, kHttp2, kTls, kPostgres, kMysql, kRedis };

struct Tally {
  uint64_t accepted = 0, refused = 0, unanswered = 0, failed_handshakes = 0;
  uint64_t answers = 0, errors = 0, denied = 0, rejected = 0;
  uint64_t abandoned = 0, dropped = 0, overdue = 0, retransmissions = 0;
  std::array<uint64_t, requests::kBuckets> latencies{};
  uint64_t latency_sum_us = 0;
  Protocol protocol = Protocol::kUnknown;

  Tally& operator+=(const Tally& other);
  // A call is a request that has ended, or an attempt to connect that has failed.
  uint64_t calls() const { return answers + without_answer(); }
  uint64_t failures() const { return errors + denied + without_answer(); }
  uint64_t without_answer() const {
    return refused + unanswered + failed_handshakes + abandoned + dropped;
  }
  double mean_ms() const { return requests::share_of(latency_sum_us, answers) / 1000; }
  friend bool operator==(const Tally&, const Tally&) = default;
};

struct Counter {
  const char* name;
  uint64_t Tally::*member;
};
// In the order of the schema, and with its names.
inline constexpr std::array<Counter, 12> kCounters{
    {{"accepted", &Tally::accepted},
     {"refused", &Tally::refused},
     {"unanswered", &Tally::unanswered},
     {"failed_handshakes", &Tally::failed_handshakes},
     {"answers", &Tally::answers},
     {"errors", &Tally::errors},
     {"denied", &Tally::denied},
     {"rejected", &Tally::rejected},
     {"abandoned", &Tally::abandoned},
     {"dropped", &Tally::dropped},
     {"overdue", &Tally::overdue},
     {"retransmissions", &Tally::retransmissions}}};

struct Peer {
  PeerType type = PeerType::kAddress;
  std::string name;
  uint16_t port = 0;

  // Returns "postgres", "203.0.113.7:443", "DNS" or "other destinations".
  std::string text() const;
  friend auto operator<=>(const Peer&, const Peer&) = default;
};

struct Place {
  std::string workload, pod;
  Peer peer;
  friend auto operator<=>(const Place&, const Place&) = default;
};

struct Figures {
  std::string ns, node;
  int64_t start = 0, seconds = 0;
  std::map<Place, Tally> rows;
  friend bool operator==(const Figures&, const Figures&) = default;
};

std::string encode(const Figures& figures);
// Returns nullopt for anything but a valid message.
std::optional<Figures> decode(std::string_view bytes);
// Files and byte streams have each message after its size. Reading ends at the first damaged one.
std::string record_of(const Figures& figures);
void each_record(std::string_view records, const std::function<void(Figures)>& take);

}  // namespace kubus::calls
