#include "services/acme/issuer.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "bus/kit/election.h"
#include "bus/kit/testing/cluster.h"
#include "schemas/lib/codec/scalars.h"
#include "services/acme/lego_log.h"
#include "services/acme/name_check.h"
#include "services/common/kinds/acme/names.h"

namespace kubus::acme {
namespace {

using namespace std::chrono_literals;
using ::testing::StartsWith;

// An issuer in virtual time, with a node that confirms every challenge.
class IssuerTest : public ::testing::Test {
 protected:
  IssuerTest() {
    leases_.on_change([this](const kit::Informer::Change& change) {
      if (!change.now || change.now.name() != kChallengeLease) return;
      c_.store.put(
          *leases_.options().kind, "kube-system",
          kit::testing::parse(fmt::format(
              R"({{"metadata":{{"name":"ingress-192.0.2.1","annotations":{{"{}":"{}"}}}}}})",
              kAnswered, change.now.revision().value())));
    });
    leases_.start();
    run(1s);
  }
  void restart() {
    IssuerOptions options{"https://ca.test/", "ops@example.test", {"example.test"}, 3};
    options.order = [this](const Hosts& hosts, const std::string&,
                           const std::function<void(Outcome)>& done) {
      ++orders_;
      Outcome outcome = answer_;
      outcome.issued =
          *pki::issue(*pki::make_authority("ca", now()), {.common_name = "x",
                                                          .dns_names = {hosts.begin(), hosts.end()},
                                                          .server = true,
                                                          .now_unix_seconds = now(),
                                                          .days = 1});
      timer_ = ports_.clock.after(1s, [=] { done(outcome); });
    };
    options.check = check_;
    issuer_.emplace(ports_, client_, fence_, options);
  }
  void run(bus::Duration time) { c_.world.run_for(time); }
  int64_t now() const { return ports_.clock.wall_seconds(); }
  void request(const char* ns, const char* host) {
    c_.store.put(
        kind_, ns,
        kit::testing::parse(fmt::format(
            R"({{"metadata":{{"name":"web","annotations":{{"{}":"true"}}}},"spec":{{"tls":[{{"hosts":["{}"],"secretName":"tls"}}],"rules":[{{"host":"{}"}}]}}}})",
            kMark, host, host)));
    run(5s);
  }
  std::string failure(const char* ns) {
    std::string out;
    client_.get({&kind_, ns, "web"},
                [&](Result<Object> found) { out = found->annotation(kFailure).value_or(""); });
    run(1s);
    return out;
  }
  std::string reserved(const std::string& ns) {
    Object lease = leases_.find("kube-system", kReservationPrefix + ns);
    return lease ? std::string(*lease.annotation(kHosts)) : "";
  }

  kit::testing::Cluster c_;
  const schema::KindInfo& kind_ = kit::testing::kind("ingresses", "networking.k8s.io");
  bus::Ports ports_ = c_.host(kActor).ports();
  kit::Client client_{ports_, c_.client_options(kActor)};
  kit::Informer leases_{
      ports_, client_, {.kind = &kit::testing::kind("leases", "coordination.k8s.io")}};
  kit::Fence fence_;
  std::optional<Issuer> issuer_;
  kit::Election election_{ports_,
                          client_,
                          {"kubus-acme", "a", 3h, 1h},
                          [this](const kit::Fence& fence) {
                            fence_ = fence;
                            restart();
                          },
                          [] {}};
  std::unique_ptr<bus::Timer> timer_;
  Outcome answer_;
  decltype(IssuerOptions::check) check_;
  int orders_ = 0;
};

TEST_F(IssuerTest, BackoffOutlastsRestarts) {
  answer_.failure = {fault::kOrderFailed, "no"};
  request("a", "a.example.test");
  for (int minute = 0; minute < 60; ++minute, run(1min)) restart();
  EXPECT_EQ(orders_, 4);
}

TEST_F(IssuerTest, AClosedPortIsReportedOnlyAfterTheNodesHadTimeToTakeTheAddress) {
  check_ = [this](const auto&, const auto&, const auto&, const auto& done) {
    timer_ = ports_.clock.after({}, [=] { done({fault::kPortClosed, "no route"}); });
  };
  restart();
  request("a", "a.example.test");
  run(5s);
  EXPECT_EQ(failure("a"), "");
  run(10s);
  EXPECT_THAT(failure("a"), StartsWith(fault::kPortClosed));
  EXPECT_EQ(orders_, 0);
}

TEST_F(IssuerTest, AnAttemptStartsAgainOnlyOnceForANewAccount) {
  answer_.new_account_key = pki::make_signing_key()->key_pem;
  request("a", "a.example.test");
  run(4min);
  EXPECT_EQ(orders_, 2);
  EXPECT_THAT(failure("a"), StartsWith(fault::kOrderFailed));
}

TEST_F(IssuerTest, AnUnreachableCaDoesNotLengthenLaterWaits) {
  answer_.failure = {fault::kCannotOrder, "no"};
  request("a", "a.example.test");
  run(1h);
  answer_.failure.fault = fault::kOrderFailed;
  orders_ = 0;
  run(1h);
  EXPECT_EQ(orders_, 4);
}

TEST_F(IssuerTest, ARateLimitHoldsItsOrderAndPausesOthers) {
  answer_ = {{fault::kRateLimited, "later"}, now() + 7200};
  request("a", "a.example.test");
  answer_ = {};
  restart();
  request("b", "b.example.test");
  EXPECT_THAT(failure("b"), StartsWith(fault::kRateLimited));
  run(119min);
  EXPECT_EQ(orders_, 2);
  run(2min);
  EXPECT_EQ(orders_, 3);
  EXPECT_EQ(failure("a"), "");
}

TEST_F(IssuerTest, ChangingHostsEndsAtTheNamespacesLimit) {
  for (const char* host : {"1.example.test", "2.example.test", "3.example.test", "4.example.test"})
    request("a", host);
  EXPECT_THAT(failure("a"), StartsWith(fault::kWeeklyLimit));
  request("a", "1.example.test");
  EXPECT_EQ(failure("a"), "");
  request("b", "4.example.test");
  EXPECT_EQ(orders_, 4);
}

TEST_F(IssuerTest, AHostStaysWithItsNamespaceUntilThatDropsIt) {
  request("a", "example.test");
  request("b", "example.test");
  run(17h);
  EXPECT_EQ(orders_, 2);  // with the renewal
  EXPECT_THAT(failure("b"), StartsWith(fault::kHostTaken));
  request("a", "notexample.test");
  EXPECT_THAT(failure("a"), StartsWith(fault::kNotAllowed));
  restart();
  request("a", "example.test");
  EXPECT_THAT(failure("a"), StartsWith(fault::kHostTaken));
  EXPECT_EQ(failure("b"), "");
}

TEST_F(IssuerTest, AGrpcRouteServesItsHostsOnceItIsAccepted) {
  auto route = [&](const char* ns, const char* accepted) {
    c_.store.put(kit::testing::kind("grpcroutes", "gateway.networking.k8s.io"), ns,
                 kit::testing::parse(fmt::format(
                     R"({{"metadata":{{"name":"r"}},"spec":{{"hostnames":["{}.example.test"]}},)"
                     R"("status":{{"parents":[{{"conditions":)"
                     R"([{{"type":"Accepted","status":"{}"}}]}}]}}}})",
                     ns, accepted)));
  };
  route("served", "True");
  route("refused", "False");
  request("a", "served.example.test");
  EXPECT_THAT(failure("a"), StartsWith(fault::kHostTaken));
  request("a", "refused.example.test");
  EXPECT_EQ(failure("a"), "");
}

TEST_F(IssuerTest, OnlyANamespaceThatIsAloneReservesAHost) {
  request("old", "old.example.test");
  request("owner", "example.test");
  request("old", "example.test");
  restart();
  run(5s);
  EXPECT_EQ(reserved("owner"), "example.test");
  EXPECT_EQ(reserved("old"), "");
  c_.store.put(
      kind_, "plain",
      kit::testing::parse(
          R"({"metadata":{"name":"web"},"spec":{"rules":[{"host":"plain.example.test"}]}})"));
  request("owner", "plain.example.test");
  EXPECT_EQ(reserved("owner"), "");
  EXPECT_EQ(reserved("old"), "example.test");
}

TEST_F(IssuerTest, ANamespaceThatSharesItsHostGetsItsCertificate) {
  c_.store.put(kind_, "guest", kit::testing::parse(R"({"metadata":{"name":"web","annotations":
      {"kubus.io/borrowed-hosts":"example.test=owner"}},"spec":{"rules":[{"host":"example.test"}]}})"));
  request("other", "example.test");
  EXPECT_THAT(failure("other"), StartsWith(fault::kHostTaken));
  request("other", "other.example.test");
  request("owner", "example.test");
  EXPECT_EQ(failure("owner"), "");
  EXPECT_EQ(reserved("owner"), "example.test");
}

TEST_F(IssuerTest, AWildcardIsRefusedButServesItsHosts) {
  request("a", "*.example.test");
  request("b", "b.example.test");
  EXPECT_THAT(failure("a"), StartsWith("Invalid: spec.tls[0] has a wildcard"));
  EXPECT_THAT(failure("b"), StartsWith(fault::kHostTaken));
  EXPECT_EQ(orders_, 0);
}

TEST(NameCheck, RefusesLinkLocalAddressesInEverySpelling) {
  for (const char* address : {"169.254.1.1", "::ffff:169.254.1.1", "64:ff9b::a9fe:101", "fe80::1",
                              "fe80::1%eth0", "0.0.0.0"})
    EXPECT_FALSE(check_destination(address)) << address;
  for (const char* address : {"192.0.2.1", "10.0.0.1", "2001:db8::1", "127.0.1.1"})
    EXPECT_TRUE(check_destination(address)) << address;
}

TEST(NameCheck, ToleratesASilentAddressButNoWrongAnswer) {
  Answers answers;
  answers.emplace("2001:db8::1", Answer{Error(Code::kTimeout, "timed out")});
  EXPECT_EQ(judge_answers("h", answers, "t", {}).fault, fault::kUnreachable);
  answers.emplace("192.0.2.1", Answer{http::ClientAnswer{200, {}, "kubus-check.t"}});
  EXPECT_FALSE(judge_answers("h", answers, "t", {}));
  answers.emplace("192.0.2.2", Answer{http::ClientAnswer{200, {}, "kubus-check.other"}});
  EXPECT_EQ(judge_answers("h", answers, "t", {}).fault, fault::kWrongAddress);
}

TEST(NameCheck, FollowsARedirectOnlyToPort443OfTheSameHost) {
  const std::string path = "/.well-known/acme-challenge/kubus-check";
  auto follows = [](int status, const std::string& location) {
    return redirects_to_https("h.test", {status, {{"location", location}}, ""});
  };
  for (const char* origin : {"https://h.test", "HTTPS://H.test:443"})
    EXPECT_TRUE(follows(308, origin + path)) << origin;
  for (const char* origin : {"", "http://h.test:443", "https://h.test:6443", "https://h.test.a",
                             "https://h.test@a", "https://192.0.2.1", "https://h.test/admin?"})
    EXPECT_FALSE(follows(301, origin + path)) << origin;
  EXPECT_FALSE(follows(200, "https://h.test" + path));
}

TEST(NameCheck, SilenceAfterARedirectFails) {
  Answers answers;
  answers.emplace("192.0.2.1", Answer{http::ClientAnswer{200, {}, "kubus-check.t"}, true});
  EXPECT_FALSE(judge_answers("h", answers, "t", {}));
  answers.emplace("192.0.2.2", Answer{Error(Code::kTimeout, "timed out"), true});
  EXPECT_EQ(judge_answers("h", answers, "t", {}).fault, fault::kWrongAddress);
}

TEST(LegoLog, GivesTheTimeOfARateLimit) {
  const int64_t now = *codec::parse_time("2027-01-01T00:00:00Z");
  const std::string error = "acme: error: 429 :: urn:ietf:params:acme:error:";
  EXPECT_EQ(read_lego_log(error + "rateLimited :: retry after 2027-01-02 00:00:00 UTC: see\n", now)
                .retry_at,
            now + 86'401);
  EXPECT_EQ(
      read_lego_log(
          error + "rateLimited :: no\n[DEBUG] POST u (status: 429): retrying in 1m40s (5 left)\n",
          now)
          .retry_at,
      now + 101);
  EXPECT_EQ(read_lego_log(error + "unauthorized :: got \"" + error + "rateLimited\"", now).retry_at,
            0);
  EXPECT_EQ(
      read_lego_log(error + "unauthorized :: got \"[DEBUG] ): retrying in 9h \"", now).retry_at, 0);
}

TEST(LegoLog, ReadsTheLinesOfVersion5) {
  EXPECT_EQ(announced_wait(R"({"msg":"Retry.","duration":"1d59s998ms1234ns"})"), 86'460);
  EXPECT_EQ(announced_wait(R"({"msg":"retrying request","timeout":90000000000})"), 90);
  EXPECT_EQ(announced_wait(R"({"msg":"Waiting.","duration":"1h","timeout":90000000000})"), 0);
  const std::string type = "urn:ietf:params:acme:error:", start = R"({"error":")" + type;
  EXPECT_TRUE(lacks_account(start + "accountDoesNotExist\"}\n"));
  EXPECT_FALSE(lacks_account(start + "unauthorized :: got " + type + "accountDoesNotExist\"}\n"));
}

}  // namespace
}  // namespace kubus::acme
