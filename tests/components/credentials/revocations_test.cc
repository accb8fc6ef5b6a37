// Revoked certificates: in gateways, the store, Subscriptions, Guards, nodes and machines.
#include <gmock/gmock.h>

#include <cstdlib>
#include <filesystem>

#include "agents/images/revoked.h"
#include "agents/machine/bus_users/revocation_keeper.h"
#include "agents/machine/setup/certificates.h"
#include "agents/machine/state/revoked.h"
#include "services/store/state/formats.h"
#include "tests/components/credentials/world.h"

namespace kubus::store::testing {
namespace {

using revocations::Revocation;
using ::testing::HasSubstr;

struct Revocations : ::testing::Test, CredentialWorld {
  static std::string digest(char digit) { return std::string(64, digit); }
  Got revoke(const Revocation& one) {
    return create("revocations", "", boost::json::serialize(one.object()));
  }
  Got read(const gateway::Peer& peer) {
    return relay(peer, request(wire::Verb::List, "configmaps", "shop", ""));
  }
};

TEST_F(Revocations, EndRequestsAndWatchesOfThatCertificateOnly) {
  gateway::Peer lost = certificate("eve", '1'), other = certificate("eve", '4');
  Reply ends = watch(lost), stays = watch(other);
  ASSERT_EQ(ends->status, 200);
  ASSERT_TRUE(revoke({.fingerprint = digest('1')}));
  EXPECT_EQ(read(lost).code(), Code::kUnauthorized) << "also if a gateway lags behind";
  run(1);
  EXPECT_TRUE(ends->finished);
  EXPECT_FALSE(stays->finished);
  EXPECT_EQ(https(lost, "/api")->status, 401);
  EXPECT_EQ(https(lost, kMaps, "", {{"impersonate-user", "ann"}})->status, 401);
  EXPECT_EQ(https(other, kMaps)->status, 200);
  restart();
  start_gateway();
  EXPECT_THAT(https(lost, "/api")->body, HasSubstr("was revoked")) << "the first request too";
  EXPECT_EQ(read(lost).code(), Code::kUnauthorized);
}

TEST_F(Revocations, CoverTheOtherSignatureAndTheKey) {
  ASSERT_TRUE(revoke({.fingerprint = digest('2')}));
  ASSERT_TRUE(revoke({.fingerprint = digest('f'), .key_digest = digest('6')}));
  EXPECT_FALSE(read(certificate("eve", '1')));
  EXPECT_FALSE(read(certificate("eve", '4')));
  EXPECT_TRUE(read(certificate("eve", '7')));
}

TEST_F(Revocations, OfAUserSpareLaterCertificates) {
  gateway::Peer before = certificate("eve", '1');
  ASSERT_TRUE(revoke({.user = "eve"}));
  run(1);
  EXPECT_FALSE(read(before));
  EXPECT_TRUE(read(certificate("eve", '4')));
  EXPECT_TRUE(read(login("eve", {"team"})));
  EXPECT_THAT(read({"eve", {"team"}}).message(), HasSubstr("upgrade its machine"));
  EXPECT_TRUE(read({"joe", {"team"}}));
}

TEST_F(Revocations, ADryRunLeavesNothingAndHidesNoLaterOne) {
  gateway::Peer root = certificate("root", '7', {"system:masters"});
  wire::RequestT trial = request(wire::Verb::Create, "revocations", "", "");
  trial.operations[0]->object =
      encode("revocations", Revocation{.fingerprint = digest('1')}.object());
  trial.operations.push_back(
      std::move(request(wire::Verb::Get, "namespaces", "", "shop").operations[0]));
  trial.dry_run = true;
  ASSERT_TRUE(relay(root, std::move(trial)));
  ASSERT_TRUE(revoke({.fingerprint = digest('4')}));
  EXPECT_TRUE(read(certificate("eve", '1')));
  EXPECT_FALSE(read(certificate("eve", '4')));
}

TEST_F(Revocations, ArePermanentAndOnlyForAdministrators) {
  put({{"validatingadmissionpolicies", "no", R"({"spec":{"validations":[{"expression":"false"}],
        "matchConstraints":{"resourceRules":[{"apiGroups":["kubus.io"],"apiVersions":["*"],
        "operations":["*"],"resources":["*"]}]}}})"},
       {"validatingadmissionpolicybindings", "no",
        R"({"spec":{"policyName":"no","validationActions":["Deny"]}})"}});
  ASSERT_FALSE(create("users", "", R"({"metadata":{"name":"x"}})"));
  Got made = revoke({.fingerprint = digest('1')});
  ASSERT_TRUE(made) << made.message();
  std::string name = made.text("metadata.name");
  EXPECT_EQ(revoke({.fingerprint = digest('1')}).code(), Code::kAlreadyExists);
  EXPECT_EQ(remove("revocations", "", name).code(), Code::kMethodNotAllowed);
  EXPECT_EQ(patch("revocations", "", name, R"({"spec":null})").code(), Code::kMethodNotAllowed);
  for (const Revocation& bad : {Revocation(), Revocation{.fingerprint = "AB"},
                                Revocation{.user = "eve", .key_digest = digest('1')},
                                Revocation{.user = "eve", .issued_until = now() + 60}})
    EXPECT_FALSE(revoke(bad)) << bad.spec();
  grant("hr", "", "hr", R"({"verbs":["*"],"apiGroups":["kubus.io"],"resources":["revocations"]})");
  EXPECT_THAT(create_as("hr", "revocations", "", R"({"spec":{"user":"root"}})").message(),
              HasSubstr("not currently held"));
}

TEST_F(Revocations, WaitForOlderMembersButNotForSilentOnes) {
  bool silent = false, older = false;
  store().executor().set_members_outdated([&](uint32_t format) {
    bool outdated = silent || (older && format == kCredentialsFormat);
    return std::vector<std::string>(outdated ? 1 : 0, "b");
  });
  put({config("a", "1")});
  older = true;
  EXPECT_THAT(revoke({.user = "eve"}).message(), HasSubstr("waiting for b"));
  EXPECT_THAT(create("users", "", R"({"metadata":{"name":"x"},"spec":{"groups":["a"]}})").message(),
              HasSubstr("waiting for b"));
  copy_of_tables();
  EXPECT_LT(store().state().format(), kCredentialsFormat);
  silent = true;
  EXPECT_TRUE(revoke({.user = "eve"}));
  copy_of_tables();
  EXPECT_EQ(store().state().format(), kCredentialsFormat);
}

TEST_F(Revocations, EndSubscriptionsAlsoOfImpersonatorsAndOfEarlierReleases) {
  gateway::Peer lost = certificate("eve", '1', {"system:masters"});
  subscribe(lost, "own");
  subscribe(lost, "as-ann",
            {{"impersonate-user", "ann"}, {"impersonate-extra-kubus.io%2fissuer", "https://x"}});
  subscribe(certificate("eve", '4'), "other");
  subscribe({"eve", {"team"}}, "earlier");
  subscribe({"joe", {"team"}}, "earlier-joe");
  ASSERT_TRUE(revoke({.user = "eve", .fingerprint = digest('1')}));
  EXPECT_THAT(refusal("own"), HasSubstr("the certificate of \"eve\" was revoked"));
  EXPECT_THAT(refusal("as-ann"), HasSubstr("the certificate of \"eve\" was revoked"));
  EXPECT_THAT(refusal("earlier"), HasSubstr("an earlier release didn't record"));
  EXPECT_EQ(refusal("other"), "");
  EXPECT_EQ(refusal("earlier-joe"), "");
  ASSERT_TRUE(patch("subscriptions", "shop", "own",
                    R"({"metadata":{"annotations":{"kubus.io/adopt":"1"}}})"));
  EXPECT_EQ(refusal("own"), "");
}

TEST_F(Revocations, EndTheGuardsOfThatCertificate) {
  create_guarded(certificate("eve", '1'));
  ASSERT_TRUE(revoke({.user = "eve", .fingerprint = digest('1')}));
  run(30);
  EXPECT_EQ(guard().text("status.state"), "Failed");
  EXPECT_TRUE(get("configmaps", "shop", "guarded"));
}

TEST_F(Revocations, SpareTheGuardsOfAnotherCertificateOfTheUser) {
  create_guarded(certificate("eve", '4'));
  ASSERT_TRUE(revoke({.user = "eve", .fingerprint = digest('1')}));
  run(30);
  EXPECT_EQ(guard().text("status.state"), "Reverted");
}

TEST_F(Revocations, DecideTheReviewsOfKubelets) {
  ASSERT_TRUE(revoke({.user = "ann", .fingerprint = digest('1')}));
  auto allowed = [&](const std::string& more, const char* actor = "kubelet:n") {
    return create("subjectaccessreviews", "",
                  R"({"spec":{"user":"ann","groups":["system:masters"],)" + more +
                      R"("nonResourceAttributes":{"verb":"get","path":"/"}}})",
                  actor)
               .at("status.allowed") == true;
  };
  auto extra = [](char digit) {
    return fmt::format(R"("extra":{{"{}":["X509SHA256={}"]}},)", token::kCredentialIdExtra,
                       digest(digit));
  };
  EXPECT_FALSE(allowed(extra('1')));
  EXPECT_TRUE(allowed(extra('4')));
  EXPECT_TRUE(allowed(R"("uid":"of-a-token",)"));
  EXPECT_FALSE(allowed("")) << "a kubelet of an earlier release";
  EXPECT_TRUE(allowed("", "admin"));
}

TEST_F(Revocations, KeepCertificatesFromTheImagesOfNodes) {
  images::RevocationGate gate(host("images").ports(), client_options("images:n"),
                              [](const auto& exchange) { exchange->respond(200, "", ""); });
  auto status = [&](char digit) {
    auto exchange = std::make_shared<gateway::FakeExchange>("GET", "/v2");
    exchange->r.peer = certificate("system:node:old", digit);
    gate.handle(exchange);
    world.run_until([&] { return exchange->finished; });
    return exchange->status;
  };
  crash();
  EXPECT_EQ(status('1'), 503);
  start();
  EXPECT_EQ(status('1'), 200);
  ASSERT_TRUE(revoke({.fingerprint = digest('1')}));
  run(5);
  EXPECT_EQ(status('1'), 401);
  crash();
  run(5);
  EXPECT_EQ(status('1'), 401);
  EXPECT_EQ(status('4'), 200);
}

TEST_F(Revocations, AnExpiredCertificateEndsToo) {
  gateway::Peer peer = certificate("eve", '1');
  peer.expires = now() + 60;
  Reply open = watch(peer);
  run(58);
  EXPECT_FALSE(open->finished);
  run(10);
  EXPECT_TRUE(open->finished);
  EXPECT_THAT(https(peer, "/api")->body, HasSubstr("has expired"));
}

struct RevocationFile : Revocations {
  RevocationFile() {
    std::string pattern = ::testing::TempDir() + "revocations-XXXXXX";
    layout.dir = ::mkdtemp(pattern.data());
    EXPECT_TRUE(make_directories(layout.dir + "/pki"));
  }
  ~RevocationFile() override { std::filesystem::remove_all(layout.dir); }
  machine::Layout layout;
};

TEST_F(RevocationFile, OutlastsARestore) {
  gateway::Peer lost = certificate("eve", '1');
  int writes = 0;
  machine::RevocationKeeper keeper(host("keeper").ports(), client("supervisor"),
                                   machine::real_disk(), layout, [&] { ++writes; });
  ASSERT_TRUE(revoke({.user = "eve"}));
  run(1);
  ASSERT_TRUE(revoke({.fingerprint = digest('4')}));
  run(20);
  EXPECT_EQ(writes, 2);

  CredentialWorld restored;
  restored.options().revocations = read_or_empty(layout.revocations());
  restored.restart();
  EXPECT_EQ(restored.https(lost, kMaps)->status, 401) << "before the keeper runs";
  machine::RevocationKeeper again(restored.host("keeper").ports(), restored.client("supervisor"),
                                  machine::real_disk(), layout, [&] { ++writes; });
  restored.run(5);
  EXPECT_EQ(restored.list("revocations", "").items.size(), 2U);
  EXPECT_EQ(writes, 2);
}

TEST_F(RevocationFile, GivesTheAdministratorANewCertificateAlsoIfTheClockIsBehind) {
  machine::ClusterConfig settings;
  settings.address = "192.0.2.7";
  ASSERT_TRUE(machine::prepare_certificates(settings, layout, now()));
  std::string before = read_or_empty(layout.kubeconfig());
  revocations::List revoked;
  revoked.add({.user = "kubus-admin", .issued_until = now() + 7200});
  ASSERT_TRUE(write_file(layout.revocations(), revoked.text()));
  ASSERT_TRUE(machine::covers_administrator(revoked, layout));
  ASSERT_TRUE(machine::renew_certificates(settings, layout, now()));
  EXPECT_FALSE(machine::covers_administrator(revoked, layout));
  std::string after = read_or_empty(layout.kubeconfig());
  EXPECT_NE(after, before);
  ASSERT_TRUE(machine::renew_certificates(settings, layout, now()));
  EXPECT_EQ(read_or_empty(layout.kubeconfig()), after);
  ASSERT_TRUE(write_file(layout.revocations(), R"([{"user":"eve"}])"));
  EXPECT_THAT(machine::prepare_certificates(settings, layout, now()).error().message,
              HasSubstr("revoked.json is damaged: revocation 1"));
}

}  // namespace
}  // namespace kubus::store::testing
