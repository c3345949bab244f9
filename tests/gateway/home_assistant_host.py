"""Runs Home Assistant's core with MQTT and automations. Usage: FOLDER BROKER_PORT HTTP_PORT [CERTS]

CERTS is the folder of its certificate for a secured broker.
Each line of standard input is a JSON request, and gets one line of JSON in reply.
"""
import asyncio
import json
import logging
import shutil
import sys
import uuid

from homeassistant import auth, bootstrap, config_entries, core, loader
from homeassistant.components.file_upload import FileUploadData
from homeassistant.helpers import entity_registry
from homeassistant.setup import async_setup_component


async def certificate_settings(hass, certs):
    """Fills in the other settings with what `hyps init --home-assistant` prints."""
    uploads = hass.data["file_upload"] = await FileUploadData.create(hass)

    def upload(name):
        uploads.files[file_id := uuid.uuid4().hex] = name
        uploads.file_dir(file_id).mkdir()
        shutil.copy(f"{certs}/{name}", uploads.file_path(file_id))
        return file_id
    options = {"client_id": "hyps-home-assistant", "set_client_cert": True, "set_ca_cert": "custom"}
    files = {"client_cert": "home-assistant.crt", "client_key": "home-assistant.key",
             "certificate": "ca.crt"}
    return options | {key: await hass.async_add_executor_job(upload, name)
                      for key, name in files.items()}


async def start(folder, broker_port, http_port, certs=None):
    hass = core.HomeAssistant(folder)
    hass.config.skip_pip = True
    loader.async_setup(hass)
    hass.config_entries = config_entries.ConfigEntries(hass, {})
    await bootstrap.async_load_base_functionality(hass)
    hass.auth = await auth.auth_manager_from_config(hass, [], [])
    config = {"http": {"server_host": "127.0.0.1", "server_port": http_port}}
    for name in "homeassistant", "http", "mqtt":
        assert await async_setup_component(hass, name, config), name
    if not hass.config_entries.async_entries("mqtt"):
        flow = await hass.config_entries.flow.async_init("mqtt", context={"source": "user"})
        others = {"set_client_cert": False, "set_ca_cert": "off"}
        flow = await hass.config_entries.flow.async_configure(flow["flow_id"], {
            "broker": "127.0.0.1", "port": broker_port,
            "other_settings": await certificate_settings(hass, certs) if certs else others})
        assert flow["type"] == "create_entry", flow
    await hass.async_start()
    return hass


async def main():
    logging.basicConfig(level=logging.WARNING)
    # These warn of a missing compression library, and of Home Assistant's own order of starting.
    for name in "aiohttp_fast_zlib", "homeassistant.helpers.frame":
        logging.getLogger(name).setLevel(logging.ERROR)
    hass = await start(sys.argv[1], int(sys.argv[2]), int(sys.argv[3]), *sys.argv[4:])
    notifications = []
    for phone in "all", "cars", "never":
        hass.services.async_register(
            "notify", phone,
            lambda call: notifications.append({"phone": call.service, **call.data}))
    while line := await hass.async_add_executor_job(sys.stdin.readline):
        request = json.loads(line)
        if "automation" in request:
            assert await async_setup_component(hass, "automation", request)
        if "call" in request:
            await hass.services.async_call(*request["call"], blocking=True)
        print(json.dumps({"states": {one.entity_id: {"state": one.state, **one.attributes}
                                     for one in hass.states.async_all()},
                          "registered": list(entity_registry.async_get(hass).entities),
                          "notifications": notifications}, default=str), flush=True)
    await hass.async_stop()


asyncio.run(main())
