blueprint:
  name: Notify me of hyps camera events
  description: Sends a notification with the image when an object enters or crosses a line.
  domain: automation
  homeassistant:
    min_version: 2024.12.0
  input:
    cameras:
      name: Cameras
      selector:
        entity:
          multiple: true
          filter: {integration: mqtt, domain: event}
    notifier:
      name: Notification action
      description: For the companion app, this is notify.mobile_app_ followed by the phone's name.
      default: notify.notify
      selector:
        text:
    labels:
      name: Labels
      description: Such as person, car, or the groups vehicle and animal. Leave it empty for all.
      default: []
      selector:
        text: {multiple: true}
    places:
      name: Zones and lines
      description: Leave it empty for all.
      default: []
      selector:
        text: {multiple: true}
    after:
      name: From
      default: "00:00:00"
      selector:
        time:
    before:
      name: Until
      description: It may be on the next day. The same time twice means all day.
      default: "00:00:00"
      selector:
        time:

mode: queued
max: 50

triggers:
  # Events of the same millisecond differ only in their attributes, so this must not name a state.
  - trigger: state
    entity_id: !input cameras

variables:
  labels_wanted: !input labels
  places: !input places

conditions:
  - condition: time
    after: !input after
    before: !input before
  # An entity that becomes available again only repeats its latest event.
  - condition: template
    value_template: >
      {{ trigger.from_state is not none and trigger.to_state is not none
         and trigger.from_state.state != 'unavailable'
         and trigger.from_state.attributes.get('id') != trigger.to_state.attributes.get('id') }}
  - condition: template
    value_template: >
      {% set event = trigger.to_state.attributes %}
      {% set place = event.get('line') or event.get('zone') or '' %}
      {{ event.get('event_type') in ['enter', 'cross']
         and (not labels_wanted or labels_wanted | map('lower') | select('in', [event.label | lower, event.get('group')]) | list | count > 0)
         and (not places or place | lower in places | map('lower') | list) }}

actions:
  - variables:
      device: "{{ device_id(trigger.entity_id) }}"
      # The image is there only with the hub's setting show_pictures.
      images: "{{ device_entities(device) | select('match', 'image[.].*latest_event') | list }}"
  - action: !input notifier
    data:
      title: "{{ device_attr(device, 'name_by_user') or device_attr(device, 'name') }}"
      message: >
        {% set event = trigger.to_state.attributes %}
        {{ event.label }} {{ 'crossed ' ~ event.line ~ ', going ' ~ event.direction
                             if event.event_type == 'cross' else 'entered ' ~ event.get('zone', '') }}
      data: >
        {% set event = trigger.to_state.attributes %}
        {% set image = {'image': state_attr(images[0], 'entity_picture')} if images else {} %}
        {{ dict(image, tag='hyps-' ~ event.camera ~ '-' ~ event.track, priority='high', ttl=0) }}
