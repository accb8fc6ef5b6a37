// Runs the filters on random conversations. --gtest_random_seed=N selects other ones.
#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <gtest/gtest.h>
#include <linux/pkt_cls.h>
#include <unistd.h>

#include <numeric>
#include <random>

#include "agents/kubelet/calls/tap/bpf/shared.h"
#include "services/common/kinds/calls/probe_ttl.h"

extern "C" const char kubus_tap_begin[], kubus_tap_end[];

namespace kubus::kubelet {
namespace {

using namespace std::string_literals;

std::string big_endian(uint32_t number, int size) {
  std::string out;
  while (size--) out += static_cast<char>(number >> 8 * size);
  return out;
}

class TapProgram : public testing::Test {
 protected:
  static constexpr uint8_t kSyn = 2, kAck = 16;

  void SetUp() override {
    if (::geteuid() != 0) GTEST_SKIP() << "it needs root";
    object_ = bpf_object__open_mem(kubus_tap_begin, kubus_tap_end - kubus_tap_begin, nullptr);
    int error = bpf_object__load(object_);
    if (error == -ENOSYS) GTEST_SKIP() << "the kernel or emulator has no eBPF";
    ASSERT_EQ(error, 0);
    const int loopback = 1;  // the interface of test runs
    const tap_pod pod{};
    ASSERT_EQ(bpf_map_update_elem(map("kubus_pods"), &loopback, &pod, BPF_ANY), 0);
  }
  void TearDown() override { bpf_object__close(object_); }

  int map(const char* name) { return bpf_object__find_map_fd_by_name(object_, name); }

  std::string noise(size_t size) {
    std::string out(size, 0);
    for (char& byte : out) byte = static_cast<char>(random_());
    return out;
  }

  // Both ends have the same address. Port 53 gets UDP.
  std::string packet(bool from_pod, uint8_t flags, const std::string& payload) {
    std::string own = big_endian(own_port_, 2), peer = big_endian(port_, 2);
    std::string body = (from_pod ? own + peer : peer + own) + big_endian(next_[from_pod], 4);
    if (port_ != 53) body += noise(4) + big_endian(0x5000 | flags, 2) + noise(6);
    body += payload;
    next_[from_pod] += payload.size() + ((flags & kSyn) != 0);
    const char transport = port_ == 53 ? 17 : 6;
    if (own_port_ % 2)
      return noise(12) + "\x86\xdd\x60\0\0\0"s + big_endian(body.size(), 2) + transport +
             std::string(33, 1) + body;
    return noise(12) + "\x08\0\x45\0"s + big_endian(20 + body.size(), 2) + "\0\0\0\0\1"s +
           transport + std::string(10, 1) + body;
  }

  void pass(bool from_pod, std::string in) {
    if (in.size() < 60) in.resize(60);
    std::string out(in.size(), 0);
    const auto size = static_cast<uint32_t>(in.size());
    LIBBPF_OPTS(bpf_test_run_opts, run, .data_in = in.data(), .data_out = out.data(),
                .data_size_in = size, .data_size_out = size);
    auto* program =
        bpf_object__find_program_by_name(object_, from_pod ? "kubus_from_pod" : "kubus_to_pod");
    ASSERT_EQ(bpf_prog_test_run_opts(bpf_program__fd(program), &run), 0);
    ASSERT_EQ(static_cast<int>(run.retval), TC_ACT_UNSPEC);
    ASSERT_EQ(out.substr(0, run.data_size_out), in);
  }

  void connect(uint16_t port) {
    port_ = port;
    own_port_ = 40000 + random_() % 100;
    for (uint32_t& number : next_) number = random_();
    pass(true, packet(true, kSyn, ""));
    pass(false, packet(false, kSyn | kAck, ""));
  }

  // Also checks the invariants of the rows.
  uint64_t total(tap_counter counter) {
    uint64_t sum = 0, rows = 0;
    tap_row_key key{};
    for (void* last = nullptr; !bpf_map_get_next_key(map("kubus_rows"), last, &key); last = &key) {
      tap_row row{};
      bpf_map_lookup_elem(map("kubus_rows"), &key, &row);
      EXPECT_EQ(std::accumulate(row.latencies, row.latencies + TAP_BUCKETS, 0U),
                row.counters[TAP_ANSWERS]);
      EXPECT_LE(++rows, 34U);
      sum += row.counters[counter];
    }
    return sum;
  }

  std::mt19937 random_{static_cast<uint32_t>(GTEST_FLAG_GET(random_seed))};
  bpf_object* object_ = nullptr;
  uint16_t port_ = 0, own_port_ = 0;
  uint32_t next_[2] = {};
};

TEST_F(TapProgram, PassesDamagedPacketsUnchanged) {
  const std::string exchanges[][2] = {
      {"\0\0\x80\0\0\1\0\1\0\0\0\0\2db\0\0\1\0\1"s, "\0\0\0\0\0\1\0\0\0\0\0\0\2db\0\0\1\0\1"s},
      {"HTTP/1.1 500 ", "GET / HTTP/1.1"},
      {"-ERR no\r\n", "*1\r\n$4\r\nPING\r\n"},
      {"E\0\0\0\23SERROR\0C23505\0\0"s, "Q\0\0\0\6;\0"s},
      {"\11\0\0\1\xff\x15\4#28000"s, "\2\0\0\0\3;"s},
      {"\0\0\4\3\0\0\0\0\1\0\0\0\0"s, "\0\0\4\1\4\0\0\0\1abcd"s},
      {"\27\3\3\0\100"s + noise(64), "\26\3\1\0\100"s + noise(64)}};
  for (int i = 0; i < 5000 && !HasFailure(); ++i) {
    const size_t kind = random_() % std::size(exchanges);
    connect(kind == 0 ? 53 : 80);
    for (int step = 0; step < 12; ++step) {
      const bool from_pod = random_() % 2;
      std::string payload = exchanges[kind][from_pod];
      if (random_() % 4 == 0) payload += noise(random_() % 300);
      std::string bytes = packet(from_pod, random_() % 16 ? kAck : random_(), payload);
      while (random_() % 3 == 0) bytes[random_() % bytes.size()] = noise(1)[0];
      if (random_() % 16 == 0) bytes.resize(random_() % bytes.size());
      pass(from_pod, bytes);
    }
  }
  for (tap_counter reached :
       {TAP_ERRORS, TAP_DENIED, TAP_REJECTED, TAP_DROPPED, TAP_FAILED_HANDSHAKES})
    EXPECT_GT(total(reached), 0U) << reached;
}

TEST_F(TapProgram, IgnoresTheProbesOfDoctor) {
  constexpr uint8_t kReset = 4;
  constexpr size_t kTtlOffset = 22;
  auto refused_with = [&](uint8_t ttl) {
    port_ = 9;
    own_port_ = 40000;
    std::string syn = packet(true, kSyn, "");
    syn[kTtlOffset] = static_cast<char>(ttl);
    pass(true, syn);
    pass(false, packet(false, kReset | kAck, ""));
    return total(TAP_REFUSED);
  };
  EXPECT_EQ(refused_with(KUBUS_PROBE_TTL), 0U);
  EXPECT_EQ(refused_with(64), 1U);
}

TEST_F(TapProgram, FindsNoErrorsInRandomBytes) {
  for (int i = 0; i < 5000 && !HasFailure(); ++i) {
    connect(80);
    for (int step = 1; step <= 16; ++step)
      pass(step % 2, packet(step % 2, kAck, noise(1 + random_() % 80)));
  }
  EXPECT_GT(total(TAP_ANSWERS), 39000U);
  EXPECT_EQ(total(TAP_ERRORS) + total(TAP_DENIED) + total(TAP_REJECTED), 0U);
}

}  // namespace
}  // namespace kubus::kubelet
