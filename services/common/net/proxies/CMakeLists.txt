component(proxies DEPS kubus_codec kubus_http kubus_url)
