#include "services/common/kinds/nginx/annotations.h"

#include <gmock/gmock.h>

namespace kubus::nginx {
namespace {

// Names without a domain are those of ingress-nginx.
Annotations read(const std::map<std::string, std::string>& given) {
  std::map<std::string, std::string> full;
  for (const auto& [name, value] : given)
    full[(name.find('/') == name.npos ? "nginx.ingress.kubernetes.io/" : "") + name] = value;
  return read_annotations({full.begin(), full.end()}, "shop");
}

TEST(Annotations, CommonOnesAreRead) {
  Annotations a = read({{"whitelist-source-range", "10.1.2.3/8, 192.0.2.1,\n fd00::/8,"},
                        {"auth-type", "basic"},
                        {"auth-secret", "shop/users"},
                        {"auth-url", "https://$host/oauth2/auth"},
                        {"auth-signin", "/start?rd=${escaped_request_uri}"},
                        {"proxy-body-size", "8M"},
                        {"proxy-read-timeout", "600"},
                        {"backend-protocol", "GRPC"},
                        {"rewrite-target", "/$2"},
                        {"cert-manager.io/cluster-issuer", "x"},
                        {"example.com/author", "x"}});
  EXPECT_TRUE(a.warnings.empty());
  EXPECT_EQ(a.allowed, (std::vector<std::string>{"10.0.0.0/8", "192.0.2.1/32", "fd00::/8"}));
  EXPECT_EQ(a.password_secret, "users");
  ASSERT_TRUE(a.auth);
  EXPECT_TRUE(a.auth->tls && a.auth->host.empty());
  EXPECT_EQ(a.auth->sign_in,
            (Template{{Piece::Kind::kText, "/start?rd="}, {Piece::Kind::kEscapedUri, ""}}));
  EXPECT_EQ(a.max_body_bytes, 8u << 20);
  EXPECT_EQ(a.read_seconds, 600u);
  EXPECT_EQ(a.protocol, Protocol::kHttp2);
  EXPECT_EQ(a.rewrite_target, "/$2");
}

TEST(Annotations, ProtectionsThatCannotBeEnforcedClose) {
  for (const auto& given : std::vector<std::map<std::string, std::string>>{
           {{"whitelist-source-range", "10.0.0.0/8, office"}},
           {{"whitelist-source-range", ","}},
           {{"auth-type", "digest"}, {"auth-secret", "users"}},
           {{"auth-type", "basic"}},
           {{"auth-secret", "users"}},
           {{"auth-type", "basic"}, {"auth-secret", "other/users"}},
           {{"auth-url", "http://a/$cookie_x"}},
           {{"auth-url", "http://a b/"}},
           {{"auth-tls-secret", "shop/ca"}, {"auth-tls-verify-client", "yes"}},
           {{"auth-tls-verify-client", "on"}},
           {{"auth-snippet", "proxy_set_header Host a;"}},
           {{"enable-modsecurity", "true"}},
           {{"rewrite-target", "/$uri"}},
           {{"configuration-snippet", "proxy_set_header X-User $remote_user;"}},
           {{"server-snippets", "location /admin { deny all; }"}},
           {{"configuration-snippet", "add_header a b'; internal; add_header c d';"}},
           {{"traefik.ingress.kubernetes.io/router.middlewares", "shop-login@kubernetescrd"}},
           {{"ingress.kubernetes.io/whitelist-source-range", "10.0.0.0/8"}},
           {{"haproxy.org/allow-list", "10.0.0.0/8"}}}) {
    Annotations a = read(given);
    EXPECT_TRUE(a.closed && a.warnings.size() == 1) << given.begin()->second;
  }
}

TEST(Annotations, OthersGetAWarning) {
  for (auto [name, value] :
       {std::pair("enable-cors", "true"),
        {"enable-modsecurity", "false"},
        {"auth-cache-key", "x"},
        {"server-snippets", "location / { proxy_set_header Upgrade $http_upgrade; }"},
        {"proxy-body-size", "99999999999g"},
        {"proxy-read-timeout", "0"},
        {"backend-protocol", "FCGI"},
        {"upstream-vhost", "a\nb"},
        {"configuration-snippet", "# CSP\nmore_set_headers \"A: b; deny\";\nexpires 1h;"}}) {
    Annotations a = read({{name, value}});
    EXPECT_TRUE(!a.closed && a.warnings.size() == 1) << name;
  }
  EXPECT_EQ(read({{"affinity", "cookie"}, {"session-cookie-samesite", "x"}}).warnings.size(), 1u);
}

TEST(Annotations, ARefusedSnippetNamesItsLineAndDirective) {
  for (auto [snippet, expected] :
       {std::pair("gzip on;\nlocation /a {\n  auth_basic x;\n}",
                  "line 3: the directive \"auth_basic\""),
        {"access_by_lua_block { -- it's {\n}", "\"access_by_lua_block\""},
        {"if ($geoip_country_code = XX) { return 403; }", "\"if\""},
        {"set $required_group staff;", "only the controller could read"},
        {"set $args a; return 200 $args;", "\"set\""},
        {"rewrite ^ /a last;", "\"rewrite\""},
        {"return 302 'https://a\\r\\nSet-Cookie: b';", "\"return\""},
        {"proxy_set_header X-Kubus-Auth a;", "\"proxy_set_header\""},
        {"set $p $uri; if ($p = /admin) { return 403; }", "\"if\""},
        {"deny office;", "\"deny\""},
        {"\n} location / {", "line 2: this brace closes no block"},
        {"return 200 'a;", "a closing quote"}}) {
    Annotations a = read({{"configuration-snippet", snippet}});
    ASSERT_TRUE(a.closed) << snippet;
    EXPECT_THAT(a.warnings[0].text, ::testing::HasSubstr(expected));
  }
}

TEST(Annotations, ARefusedMiddlewareNamesItsSuccessor) {
  Annotations a = read(
      {{"traefik.ingress.kubernetes.io/router.middlewares", "shop-redirect-https@kubernetescrd"}});
  ASSERT_TRUE(a.closed);
  EXPECT_THAT(a.warnings[0].text, ::testing::HasSubstr("/force-ssl-redirect does the same"));
}

}  // namespace
}  // namespace kubus::nginx
